/** What one run has seen: every state of the database, what each post returned, and what went wrong. */
import { Database } from "distri"
import type { State } from "distri/store"
import { Layer } from "effect"
import assert from "node:assert/strict"
import { documentsOf } from "./model.ts"

export class Observations {
  readonly states = new Map<number, State.State>()
  latest: State.State | undefined
  /** By their text: the number of the message, or `undefined` if the post was refused. */
  readonly posts = new Map<string, number | undefined>()
  readonly problems: Array<string> = []
  retries = 0
  comparisons = 0

  /** Records the states of the node that it is built on. */
  readonly layer = Layer.effectDiscard(
    Database.useSync(({ host }) =>
      host!.onState((state) => {
        this.states.set(state.index, state)
        if (state.index >= (this.latest?.index ?? 0)) this.latest = state
      })
    )
  )

  /** Each accepted post exists once, with the number that it returned, and no refused one does. */
  assertPostedOnce(): void {
    const messages = documentsOf(this.latest!, "messages")
    const accepted = [...this.posts].filter(([, number]) => number !== undefined)
    assert.deepEqual(
      messages.map(({ number, text }) => `${text}: ${number}`).toSorted(),
      accepted.map(([text, number]) => `${text}: ${number}`).toSorted()
    )
    for (const { _id, messages: count } of documentsOf(this.latest!, "rooms")) {
      const numbers = messages.filter(({ room }) => room === _id).map(({ number }) => number)
      assert.deepEqual(
        numbers.toSorted((a, b) => a - b),
        Array.from({ length: count }, (_, at) => at + 1)
      )
    }
    for (const { _id, posts = 0 } of documentsOf(this.latest!, "people"))
      assert.equal(posts, messages.filter(({ author }) => author === _id).length)
  }
}
