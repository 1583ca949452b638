/** Writes the template: `examples/starter` and the folder `files`. */
import { execSync } from "node:child_process"
import { cpSync, globSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { parse } from "yaml"

const root = join(import.meta.dirname, "../..")
const starter = join(root, "examples/starter")
const read = (...path: ReadonlyArray<string>) => readFileSync(join(...path), "utf8")

const manifest = () => {
  const { catalog } = parse(read(root, "pnpm-workspace.yaml"))
  const distri = JSON.parse(read(root, "package.json"))
  const example = JSON.parse(read(starter, "package.json"))
  const fromCatalog = (dependencies: object) =>
    Object.fromEntries(
      Object.keys(dependencies)
        // `bin.js` adds Node.js only where the machine's is too old.
        .filter((name) => name in catalog && name !== "node")
        .map((name) => [name, catalog[name]])
    )
  return {
    ...example,
    name: "my-app",
    scripts: { ...example.scripts, test: `tsc && ${example.scripts.test}` },
    dependencies: {
      // The program does not import it, but a node loads it if `DISTRI_STORAGE` names a bucket.
      "@aws-sdk/client-s3": catalog["@aws-sdk/client-s3"],
      // Likewise if `DISTRI_ENGINE` is set.
      "@effect/sql-pg": catalog["@effect/sql-pg"],
      ...fromCatalog(example.dependencies),
      distri: `file:vendor/distri-${distri.version}.tgz`
    },
    devDependencies: {
      ...fromCatalog(example.devDependencies),
      typescript: distri.devDependencies.typescript
    }
  }
}

export const makeTemplate = (folder: string) => {
  rmSync(folder, { recursive: true, force: true })
  cpSync(join(import.meta.dirname, "files"), folder, { recursive: true })
  for (const file of globSync(["*.{ts,md}", "page/*.{html,js,tsx}"], { cwd: starter }))
    cpSync(join(starter, file), join(folder, file))
  // The tag selects a stage of this repository's tests. Vitest would reject it in a new project.
  const test = read(starter, "app.test.ts").replace(/^.*@module-tag.*\n/, "")
  writeFileSync(join(folder, "app.test.ts"), test)
  writeFileSync(join(folder, "package.json"), `${JSON.stringify(manifest(), undefined, 2)}\n`)
}

if (import.meta.main) {
  makeTemplate(join(import.meta.dirname, "dist"))
  execSync("pnpm pack --pack-destination packages/create-distri/dist/vendor", { cwd: root })
}
