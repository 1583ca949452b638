/**
 * A minimal shell around `distri/raft`: the package decides, and this class does the I/O. An array stands
 * in for the disk and a queue for the network. A batch is written before its `afterPersist` messages are
 * sent.
 */
import {
  type Batch,
  bootstrapState,
  defaults,
  type Event,
  hasOutput,
  make,
  type Message,
  type RaftView,
  step,
  take,
  view,
  withVoters
} from "distri/raft"

export class Machine {
  /** The state machine of this example: the words applied so far. */
  readonly words: Array<string> = []
  /** A real shell writes these to a file and syncs it. */
  readonly disk: Array<Batch> = []
  readonly #raft
  readonly #send: (message: Message) => void
  readonly #env: { readonly random: () => number }

  constructor(
    id: string,
    ids: ReadonlyArray<string>,
    send: (message: Message) => void,
    random: () => number
  ) {
    this.#raft = make({ ...defaults, id }, bootstrapState(withVoters(ids)))
    this.#send = send
    this.#env = { random }
  }

  get view(): RaftView {
    return view(this.#raft)
  }

  handle(event: Event): void {
    step(this.#raft, event, this.#env)
    while (hasOutput(this.#raft)) this.#carryOut()
  }

  #carryOut(): void {
    const { messages, persist, commits } = take(this.#raft)
    for (const message of messages) this.#send(message)
    if (persist !== undefined) {
      this.disk.push(persist)
      for (const message of persist.afterPersist) this.#send(message)
      step(this.#raft, { _tag: "Persisted", batch: persist.batch }, this.#env)
    }
    for (const { kind, data, index } of commits) {
      if (kind === "command") this.words.push(new TextDecoder().decode(data))
      step(this.#raft, { _tag: "Applied", index }, this.#env)
    }
  }
}
