/** Assembles `products.wat` into a module of the package. Run `node packages/store/kernel/build.ts`. */
import { readFileSync, writeFileSync } from "node:fs"
import loadWabt from "wabt"

/** Returns the binary as base64. The same source always gives the same bytes. */
export const assemble = async (): Promise<string> => {
  const source = readFileSync(new URL("products.wat", import.meta.url), "utf8")
  const module = (await loadWabt()).parseWat("products.wat", source, { simd: true })
  module.validate()
  return Buffer.from(module.toBinary({}).buffer).toString("base64")
}

if (import.meta.main)
  writeFileSync(
    new URL("../src/vector/products.generated.ts", import.meta.url),
    `/** \`kernel/build.ts\` generates this file from \`kernel/products.wat\`. */\nexport const base64 =\n  "${await assemble()}"\n`
  )
