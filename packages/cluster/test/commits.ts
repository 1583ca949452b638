/** Lets a test lose or delay the commits of a node's blocks. */
import { Database } from "@distri/core"
import { Ambiguous } from "@distri/log/protocol/ReplicatedLog"
import { Effect } from "effect"

export type Commit = Effect.Effect<unknown, unknown>

/** Puts `send` in the way of the commits of blocks. They become optimistic, because a serial one cannot be late. */
export const intercept = (send: (commit: Commit, text: string) => Commit) =>
  Database.useSync(({ host }) => {
    const { commit } = host!
    const intercepted = (given: Parameters<typeof commit>[0]) =>
      send(commit(given), JSON.stringify(given.operation))
    Object.assign(host!, {
      commit: intercepted,
      takeSlot: () => undefined,
      externalSlots: undefined
    })
  })

export const noReply = Effect.fail(new Ambiguous({ id: "lost" }))
