/**
 * A process of `distri dev`: serves a page with the project's own Vite, or builds it as `vite build FOLDER` does, and
 * again after each change. Its argument is a `PageTask`.
 */
import { realpathSync } from "node:fs"
import type { IncomingMessage, ServerResponse } from "node:http"
import { createRequire } from "node:module"
import type { AddressInfo, Server } from "node:net"
import { dirname, join, resolve } from "node:path"
import { pathToFileURL } from "node:url"
import { fallbackHeader, type PageTask, type Reply } from "./messages.ts"
import { pageAccess, type ViteConfig } from "./pageAccess.ts"

interface Vite {
  readonly build: (config: object) => Promise<{
    readonly on: (name: "event", listener: (event: { readonly code: string }) => void) => void
  }>
  readonly createServer: (config: object) => Promise<ViteServer>
  readonly resolveConfig: (config: object, command: "serve") => Promise<ViteConfig>
}

type Middleware = (
  request: IncomingMessage & { readonly originalUrl: string },
  response: ServerResponse,
  next: () => void
) => void

interface ViteServer {
  readonly listen: () => Promise<unknown>
  readonly httpServer: Server
  readonly config: ViteConfig
  readonly middlewares: { readonly use: (middleware: Middleware) => void }
}

const { builds, folder: root, hosts, isShared }: PageTask = JSON.parse(process.argv[2]!)
const print = (line: string) => process.stdout.write(`${line}\n`)
const reply = (message: Reply) => process.send!({ reply: message })

const findVite = () => {
  try {
    return pathToFileURL(createRequire(join(root, "index.html")).resolve("vite")).href
  } catch {
    print(`the page is not built, because Vite is not installed: npm install --save-dev vite`)
    // No failure, since another tool may build the page.
    return process.exit(0)
  }
}

const packageFolders = (folder: string): ReadonlyArray<string> => [
  join(folder, "node_modules"),
  ...(dirname(folder) === folder ? [] : packageFolders(dirname(folder)))
]

interface ServerOptions {
  readonly allowedHosts?: ReadonlyArray<string> | true
  readonly fs?: { readonly allow?: ReadonlyArray<string>; readonly deny?: ReadonlyArray<string> }
  readonly hmr?: boolean | { readonly overlay?: boolean }
}

/** The project's options may be meant for a Vite that stands in front of the gateway, and not behind it. */
const behindGateway = (defaults: ViteConfig) => ({
  name: "distri-dev",
  enforce: "post",
  config: (config: { server?: ServerOptions }) => {
    const { allowedHosts = [], fs, hmr } = config.server ?? {}
    const secrets = [".env", ".env.*", ".npmrc", "*.{backup,crt,key,pem}", "**/{.distri,.git}/**"]
    const roots = [root, realpathSync(root)]
    config.server = Object.assign({}, config.server, {
      host: "127.0.0.1",
      port: 0,
      strictPort: false,
      open: false,
      https: undefined,
      origin: undefined,
      proxy: undefined,
      allowedHosts: allowedHosts === true || [...allowedHosts, ...hosts],
      hmr: typeof hmr === "object" ? { overlay: hmr.overlay ?? true } : hmr,
      // Besides these, Vite serves the files that the page refers to. Its default is the whole project (DA23).
      fs: {
        strict: true,
        allow: [...(isShared ? [] : roots), ...roots.flatMap(packageFolders), ...(fs?.allow ?? [])],
        deny: [...defaults.server.fs.deny, ...secrets, ...(fs?.deny ?? [])]
      }
    })
  },
  // Runs after Vite's fallback to `index.html`, which takes more requests than the gateway's.
  configureServer:
    ({ config: { base }, middlewares }: ViteServer) =>
    () =>
      middlewares.use(({ headers, originalUrl, url }, response, next) => {
        const isIndex = [base, `${base}index.html`].includes(originalUrl.split("?", 1)[0]!)
        if (url !== "/index.html" || isIndex || headers[fallbackHeader] !== "false") next()
        else response.writeHead(404).end()
      })
})

let outDir: string | undefined
const noteOutDir = {
  name: "distri-dev:out-dir",
  configResolved: (config: ViteConfig) => void (outDir = resolve(config.root, config.build.outDir))
}

const vite: Vite = await import(findVite())
if (builds) {
  const build = { watch: {}, sourcemap: true }
  const watcher = await vite.build({ root, logLevel: "error", build, plugins: [noteOutDir] })
  // Vite prints the errors itself.
  watcher.on("event", ({ code }) => {
    if (code === "BUNDLE_END") print("built")
    if (code === "BUNDLE_END" || code === "ERROR") reply({ page: outDir })
  })
} else {
  const defaults = await vite.resolveConfig(
    { root, configFile: false, logLevel: "silent" },
    "serve"
  )
  const plugins = [behindGateway(defaults), noteOutDir, ...pageAccess()]
  const server = await vite.createServer({ root, clearScreen: false, plugins })
  await server.listen()
  const { port } = server.httpServer.address() as AddressInfo
  reply({ url: `http://127.0.0.1:${port}${server.config.base}`, page: outDir })
}
