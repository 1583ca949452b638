import manifest from "../package.json" with { type: "json" }

// `./internal/*` has only types. It lets a library emit declarations for what it infers from Distri (error TS2883).
const { "./internal/*": _, ...modules } = manifest.exports

/** The entry points of `distri`: what users import, and the module of the workspace that is behind it. */
export const entryPoints = Object.entries(modules).map(([subpath, target]) => {
  const file = typeof target === "string" ? target : target.node
  const [, workspace, module] = /^\.\/dist\/([\w-]+)\/src\/(.*)\.js$/.exec(file)!
  return {
    specifier: `distri${subpath.slice(1)}`,
    source: `packages/${workspace}/src/${module}.ts`,
    declarations: `packages/${workspace}/dist/${module}.d.ts`
  }
})
