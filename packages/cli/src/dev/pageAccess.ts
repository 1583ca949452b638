/**
 * Plugins that let Vite serve the files that a page refers to, wherever they are (DA23).
 *
 * Outside `server.fs.allow`, Vite itself serves only plain imports. These plugins add each file to that list when Vite
 * processes a reference to it, which is before a browser can know its URL. `server.fs.deny` still applies.
 */
import { realpathSync, statSync } from "node:fs"
import { dirname, join, resolve, sep } from "node:path"
import { unescape } from "node:querystring"

type Input = string | Readonly<Record<string, string>> | ReadonlyArray<string>

/** The part of Vite's resolved configuration that `distri dev` uses. */
export interface ViteConfig {
  readonly base: string
  readonly root: string
  readonly cacheDir: string
  readonly publicDir: string
  readonly build: { readonly outDir: string; readonly rollupOptions?: { readonly input?: Input } }
  readonly server: { readonly fs: { readonly allow: Array<string>; readonly deny: Array<string> } }
}

interface Resolver {
  readonly resolve: (id: string, from: string, options: object) => Promise<{ id: string } | null>
}

/** `url()` in CSS, also inside a string, and `new URL()`, once Vite has resolved them. */
const resolvedUrls = /\burl\((?:\/\*.*?\*\/)?\s*(?:\\?(["'])(\/.*?)\\?\1|(\/[^)\s]*))/gi
const attributes = /(?:src|srcset|href|poster|data|content)\s*=\s*(?:(["'])(.*?)\1|([^\s>]+))/gis

const valuesOf = (text: string, pattern: RegExp) =>
  Array.from(text.matchAll(pattern), ([, , quoted, bare]) => quoted ?? bare!)

export const pageAccess = () => {
  let config: ViteConfig
  const allow = (path: string) => {
    const [list, entry] = [config.server.fs.allow, path.replaceAll(sep, "/")]
    if (!list.some((each) => `${entry}/`.startsWith(`${each}/`))) list.push(entry)
  }
  const allowUrl = (url: string, folder = config.root) => {
    const file = fileOf(config, url, folder)
    // A folder would allow all that is in it.
    if (isFile(file)) for (const path of [file, realpathSync(file)]) allow(path)
  }
  const scanCode = (code: string) => {
    for (const url of valuesOf(code, resolvedUrls)) allowUrl(url)
  }
  const scanHtml = (html: string, { filename }: { readonly filename: string }) => {
    scanCode(html)
    for (const value of valuesOf(html, attributes))
      for (const url of new Set([value, ...value.split(/[\s,]+/)])) allowUrl(url, dirname(filename))
  }
  const before = {
    name: "distri-dev:sources",
    enforce: "pre",
    configureServer: (server: { readonly config: ViteConfig }) => {
      config = server.config
      const input = config.build.rollupOptions?.input ?? []
      const entries = typeof input === "string" ? [input] : Object.values(input)
      for (const path of ["index.html", ...entries, config.cacheDir, config.publicDir])
        if (path) allow(resolve(config.root, path))
    },
    transformIndexHtml: { order: "pre", handler: scanHtml },
    // For an import such as `./a.txt?raw`, Vite checks the path with its query too.
    async resolveId(this: Resolver, id: string, importer: string | undefined, options: object) {
      // A URL that is merely requested has `index.html` as its importer.
      if (!id.includes("?") || !importer || importer.endsWith(".html")) return null
      const resolved = await this.resolve(id, importer, { ...options, skipSelf: true })
      if (resolved?.id.includes("?")) allow(resolved.id)
      return resolved
    }
  }
  const after = {
    name: "distri-dev:assets",
    enforce: "post",
    transform: scanCode,
    transformIndexHtml: { order: "post", handler: scanHtml }
  }
  return [before, after]
}

const fileOf = ({ base, root }: ViteConfig, url: string, folder: string) => {
  const path = unescape(url.slice(url.startsWith(base) ? base.length - 1 : 0).replace(/[?#].*/, ""))
  if (path.startsWith("/@fs/")) return resolve("/", path.slice("/@fs/".length))
  return join(path.startsWith("/") ? root : folder, path)
}

/** `path` may be any text, such as a `data:` URL. */
const isFile = (path: string) => {
  try {
    return statSync(path).isFile()
  } catch {
    return false
  }
}
