/**
 * The main thread of a worker process. It starts the handlers' thread, and relays messages between it and the node.
 *
 * It runs none of the handlers' code, so it notices that the node has died even while a handler loops or is in native
 * code (TH16). It is passed as source text, so the restrictions of `startThread.ts` apply.
 */
import type { ToThread } from "@distri/rpc/threads/messages"
import { collectGarbage, post, type Report, startThread, type ThreadPlan } from "./startThread.ts"

/** Each is answered by `Resident`. */
export type MemoryRequest = { readonly _tag: "Measure" } | { readonly _tag: "Collect" }

export type FromSupervisor =
  | Report
  | { readonly _tag: "Resident"; readonly request: MemoryRequest["_tag"]; readonly bytes: number }

/** Kills each process, and the process group that it leads. */
export const killGroups = (pids: ReadonlyArray<number>): void => {
  for (const target of pids.flatMap((pid) => [-pid, pid]))
    try {
      process.kill(target, "SIGKILL")
    } catch {
      // It has ended, or leads no group.
    }
}

const imports = { collectGarbage, killGroups, post, startThread }

const supervise = (plan: ThreadPlan, use: typeof imports) => {
  process.title = `distri worker: ${plan.settings.names}`
  let children: ReadonlyArray<number> = []
  process.on("disconnect", () => use.killGroups([...children, process.pid]))
  // systemd signals every process of a service, but the node must be able to finish its calls.
  for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => {})

  const { port, worker } = use.startThread(plan, (message, markRead) => {
    if (message._tag === "Children") children = message.pids
    process.send!(message, markRead)
  })
  const node = {
    answer({ _tag: request }: MemoryRequest) {
      const reply: FromSupervisor = { _tag: "Resident", request, bytes: process.memoryUsage.rss() }
      process.send!(reply, () => {})
    }
  }
  process.on("message", (message: MemoryRequest | ToThread) => {
    if (message._tag === "Measure") return node.answer(message)
    if (message._tag !== "Collect") return use.post(port, message)
    const stopCollecting = use.collectGarbage(worker.threadId, () => {
      stopCollecting()
      // The relayed payloads and results are garbage in this thread. A heap profile collects them too.
      const session = new (process.getBuiltinModule("node:inspector").Session)()
      session.connect()
      session.post("HeapProfiler.startSampling")
      session.post("HeapProfiler.stopSampling")
      session.disconnect()
      node.answer(message)
    })
  })
  if (!process.connected) use.killGroups([process.pid])
}

/** The first message is the `ThreadPlan`. */
export const supervisorSource = (): string => {
  const members = Object.entries(imports).map(([name, code]) => `${name}: ${String(code)}`)
  return `process.once("message", (plan) => (${String(supervise)})(plan, { ${members.join(", ")} }))`
}
