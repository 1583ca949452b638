/** The page: the same `Client` as on a server, over the gateway's WebSocket. */
import { Client, type Collection } from "distri"
import * as GatewayClient from "distri/gateway/GatewayClient"
import { Effect, ManagedRuntime, Schedule, Stream } from "effect"
import { Notes, Shout } from "../api.ts"

const runtime = ManagedRuntime.make(GatewayClient.layer({ url: location.origin }))
const client = await runtime.runPromise(Client)
const notes = client.collection(Notes)

const show = (selector: string, text: string) =>
  Effect.sync(() => (document.querySelector(selector)!.textContent = text))

const run = (action: Effect.Effect<unknown, Error>) =>
  runtime.runFork(
    Effect.matchEffect(action, {
      onSuccess: () => show("#error", ""),
      onFailure: ({ message }) => show("#error", message)
    })
  )

const onSubmit = (selector: string, action: (text: string) => Effect.Effect<unknown, Error>) => {
  const input = document.querySelector<HTMLInputElement>(`${selector} input`)!
  input.form!.addEventListener("submit", (event) => {
    event.preventDefault()
    const text = input.value
    input.value = ""
    run(Effect.tapError(action(text), () => Effect.sync(() => (input.value ||= text))))
  })
}

const shout = (text: string) => client.call(Shout, { text })
onSubmit("#shout", (text) =>
  Effect.flatMap(shout(text), ({ node, text }) => show("output", `${text} (from ${node})`))
)
onSubmit("#add", (text) => notes.add({ text }))

const list = document.querySelector("ul")!
const rows = new Map<string, Element>()

const addRow = (id: string) => {
  const row = document
    .querySelector("template")!
    .content.firstElementChild!.cloneNode(true) as Element
  const checkbox = row.querySelector("input")!
  checkbox.addEventListener("click", (event) => {
    run(notes.update(id, { set: { done: checkbox.checked } }))
    event.preventDefault() // the watch shows the change once it is committed
  })
  row.querySelector("button")!.addEventListener("click", () => run(notes.delete(id)))
  rows.set(id, row)
  return list.appendChild(row)
}

const render = (id: string, note?: Collection.Type<typeof Notes>) => {
  const row = rows.get(id) ?? addRow(id)
  if (note === undefined) {
    rows.delete(id)
    return row.remove()
  }
  row.querySelector("span")!.textContent = note.text
  row.querySelector("input")!.checked = note.done ?? false
}

const changes = notes.watch({ from: "start" })

// A watch outlives nodes and connections. It fails only after a long outage, and then starts over.
Stream.runForEach(changes, (event) =>
  event.kind === "ready"
    ? show("#status", "Live")
    : Effect.sync(() => render(event.id, event.kind === "initial" ? event.document : event.after))
).pipe(
  Effect.tapError(({ message }) => {
    for (const id of rows.keys()) render(id)
    return show("#status", `Reconnecting: ${message}`)
  }),
  Effect.retry(Schedule.spaced("1 second")),
  runtime.runFork
)
