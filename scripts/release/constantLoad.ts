/**
 * A preload (`node --import`) that makes the `Load` of Node.js report an idle process.
 *
 * A node sheds requests when it gets too little CPU, and a recorded program cannot be changed to expect that. The
 * preload rewrites `NodeLoad` as it is imported, so the package needs no test hook. `releases/checkConstantLoad.ts`
 * verifies the effect.
 */
import { registerHooks } from "node:module"

const measured = "Layer.effect(Load, make)"
const constant = `Layer.effect(Load, Effect.map(make, ({ cores, memory }) => ({
  cores,
  memory,
  sample: Effect.succeed({ eventLoopP99Ms: 0, heapRatio: 0 })
})))`

registerHooks({
  load: (url, context, next) => {
    const loaded = next(url, context)
    if (!/\/node\/src\/NodeLoad\.[jt]s$/.test(url)) return loaded
    const source = String(loaded.source)
    if (!source.includes(measured))
      throw new Error(`${url} no longer contains "${measured}"; update ${import.meta.filename}`)
    return { ...loaded, source: source.replace(measured, constant) }
  }
})
