/** The cause of a stall, from the times of the thread. */
import { assert, it } from "@effect/vitest"
import * as Stall from "../../src/monitoring/pure/Stall.ts"

const idle = {
  lateMs: 2700,
  activeMs: 3000,
  cpuMs: 0,
  runnableMs: 0,
  gcMs: 0,
  resumes: 0,
  stretches: []
}
const spin = (ms: number) => ({ party: "user eve", service: "Spin", ms })
const inSpin = { stretches: [spin(3000)] }
/** The node has computed for half a second before the stall, in other handlers. */
const busy = { activeMs: 3500, cpuMs: 500 }

it.each<[string, Partial<Stall.Window>, Stall.Stall["cause"] | undefined]>([
  ["a handler computes", { ...inSpin, cpuMs: 2990 }, "handler"],
  ["it does so on a busy node", { ...inSpin, ...busy, cpuMs: 3490 }, "handler"],
  [
    "it does so with a fifth of a processor",
    { ...inSpin, cpuMs: 600, runnableMs: 2400 },
    "handler"
  ],
  [
    "it does so ten times in a row",
    { stretches: Array(10).fill(spin(300)), cpuMs: 3000 },
    "handler"
  ],
  ["a signal stops the process in a handler", { ...inSpin, ...busy, resumes: 1 }, "paused"],
  ["the process is frozen in a handler", { ...inSpin, ...busy }, "waiting"],
  [
    "the process gets no processor in a handler",
    { ...inSpin, ...busy, runnableMs: 3000 },
    "starved"
  ],
  ["garbage is collected in a handler", { ...inSpin, cpuMs: 3000, gcMs: 2900 }, "gc"],
  ["other code computes beside a handler", { stretches: [spin(300)], cpuMs: 3000 }, "otherCode"],
  ["an idle process is frozen", { activeMs: 0 }, "waiting"],
  ["a handler computes briefly", { stretches: [spin(400)], lateMs: 300, cpuMs: 400 }, undefined]
])("[OB16] %s", (_, window, cause) => {
  const stall = Stall.find({ ...idle, ...window })
  assert.strictEqual(stall?.cause, cause)
  const blamed = cause === "handler" ? ["Spin", "user eve"] : [undefined, undefined]
  assert.deepStrictEqual([stall?.service, stall?.party], blamed)
  assert.notMatch(stall?.reason ?? "", /\beve\b/)
})
