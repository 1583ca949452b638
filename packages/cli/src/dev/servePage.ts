/**
 * A process of `distri dev`: serves the page in the folder of its first argument with the project's own Vite. With
 * a second argument it builds the page instead, as `vite build FOLDER` does, and again after each change.
 */
import { createRequire } from "node:module"
import type { AddressInfo, Server } from "node:net"
import { dirname, join, resolve } from "node:path"
import { pathToFileURL } from "node:url"
import type { Reply } from "./messages.ts"

interface Vite {
  readonly build: (config: object) => Promise<{
    readonly on: (name: "event", listener: (event: { readonly code: string }) => void) => void
  }>
  readonly createServer: (config: object) => Promise<{
    readonly listen: () => Promise<unknown>
    readonly httpServer: Server
    readonly config: { base: string; root: string; build: { outDir: string } }
  }>
}

const [root, builds] = [process.argv[2]!, process.argv[3] !== undefined]
const print = (line: string) => process.stdout.write(`${line}\n`)
const reply = (message: Reply) => process.send!({ reply: message })

const findVite = () => {
  try {
    return pathToFileURL(createRequire(join(root, "index.html")).resolve("vite")).href
  } catch {
    print(`the page is not built, because the project lacks Vite: npm install --save-dev vite`)
    return process.exit(1)
  }
}

const packageFolders = (folder: string): ReadonlyArray<string> => [
  join(folder, "node_modules"),
  ...(dirname(folder) === folder ? [] : packageFolders(dirname(folder)))
]

interface ServerOptions {
  readonly fs?: { readonly allow?: ReadonlyArray<string>; readonly deny?: ReadonlyArray<string> }
  readonly hmr?: boolean | { readonly overlay?: boolean }
}

/** The project's options may be meant for a Vite that stands in front of the gateway, and not behind it. */
const behindGateway = {
  name: "distri-dev",
  enforce: "post",
  config: (config: { server?: ServerOptions }) => {
    const { fs, hmr } = config.server ?? {}
    const secrets = [".env", ".env.*", ".npmrc", "*.{crt,key,pem}", "**/{.distri,.git}/**"]
    config.server = Object.assign({}, config.server, {
      host: "127.0.0.1",
      port: 0,
      strictPort: false,
      open: false,
      https: undefined,
      origin: undefined,
      proxy: undefined,
      hmr: typeof hmr === "object" ? { overlay: hmr.overlay ?? true } : hmr,
      // Besides these, Vite serves the files that the page imports. Its default is the whole project (DA23).
      fs: {
        strict: true,
        allow: [root, ...packageFolders(root), ...(fs?.allow ?? [])],
        deny: [...secrets, ...(fs?.deny ?? [])]
      }
    })
  }
}

const vite: Vite = await import(findVite())
if (builds) {
  const build = { watch: {}, sourcemap: true }
  const watcher = await vite.build({ root, logLevel: "error", build })
  // Vite prints the errors itself.
  watcher.on("event", ({ code }) => {
    if (code === "BUNDLE_END") print("built")
    if (code === "BUNDLE_END" || code === "ERROR") reply({})
  })
} else {
  const server = await vite.createServer({ root, clearScreen: false, plugins: [behindGateway] })
  await server.listen()
  const { base, build } = server.config
  const { port } = server.httpServer.address() as AddressInfo
  reply({ url: `http://127.0.0.1:${port}${base}`, page: resolve(server.config.root, build.outDir) })
}
