/** `distri consumers`: shows and steers the consumers of topics. */
import { Client } from "@distri/core"
import {
  type ConsumerStatus,
  ListConsumers,
  SteerConsumer
} from "@distri/features/topics/ConsumerServices"
import * as Command from "effect/cli/Command"
import * as Effect from "effect/Effect"
import { withClient } from "../terminal/Connection.ts"
import { argument, booleanFlag } from "../terminal/Flags.ts"
import {
  type Columns,
  describe,
  formatDuration,
  note,
  notFound,
  plural,
  report,
  reportAll
} from "../terminal/Output.ts"
import { failCommand } from "../terminal/Program.ts"
import * as Operator from "./Operator.ts"

const list = Client.use(({ call }) => call(ListConsumers, undefined))

/** Fails with the most similar name if the cloud has no such consumer. */
const find = Effect.fnUntraced(function* (name: string) {
  const all = yield* list
  const names = all.map(({ consumer }) => consumer)
  return all[names.indexOf(name)] ?? (yield* notFound("consumer", name, names))
})

const consumerArgument = argument("CONSUMER", "The names of the topic and the consumer: TOPIC/NAME")

const skip = Command.make(
  "skip",
  { consumer: consumerArgument, event: argument("EVENT", "The id of the consumer's next event") },
  Effect.fnUntraced(
    function* ({ consumer, event }) {
      yield* find(consumer)
      const request = { action: "skip", consumer, event } as const
      yield* (yield* Client).call(SteerConsumer, request)
      yield* report(request, `${consumer} has skipped ${event}`)
    },
    (command) => Operator.explainErrors(command)
  )
).pipe(
  describe(
    "Skips a consumer's next event. This cannot be undone; distri consumers --json shows the event",
    "distri consumers skip Ordered/mail 01K8Z3V5W7X9Y1A3B5C7D9E1F3-000000002s"
  )
)

const forget = Command.make(
  "forget",
  {
    consumer: consumerArgument,
    yes: booleanFlag("yes", "Confirms that the consumer's unprocessed events may be deleted")
  },
  Effect.fnUntraced(
    function* ({ consumer, yes }) {
      const { backlog } = yield* find(consumer)
      if (backlog > 0 && !yes)
        return yield* failCommand(
          `${consumer} would miss ${plural(backlog, "event")}; confirm with --yes`
        )
      const request = { action: "forget", consumer } as const
      yield* (yield* Client).call(SteerConsumer, request)
      yield* report(request, `forgot ${consumer}; it resumes if a node still runs it`)
    },
    (command) => Operator.explainErrors(command)
  )
).pipe(
  describe(
    "Stops retaining events for a consumer that was removed from the program. Retention resumes if a node runs the consumer again",
    "distri consumers forget Ordered/mail --yes"
  )
)

const columns: Columns<ConsumerStatus> = {
  CONSUMER: ({ consumer }) => consumer,
  STATE: ({ state }) => state,
  NODE: ({ node }) => node ?? "-",
  HANDLED: ({ handled }) => handled,
  BACKLOG: ({ backlog }) => backlog,
  LAG: ({ next }) => (next === undefined ? "-" : formatDuration(next.ageMs))
}

const hintsOf = ({ consumer, failure, next, state }: ConsumerStatus) => {
  if (state === "absent")
    return [`No node runs ${consumer}. If it was removed: distri consumers forget ${consumer}`]
  if (failure === undefined || next === undefined) return []
  return [
    `${consumer} has failed ${plural(failure.count, "time")}: ${failure.message}`,
    `To skip that event: distri consumers skip ${consumer} ${next.id}`
  ]
}

export const consumers = Command.make(
  "consumers",
  {},
  Effect.fnUntraced(
    function* () {
      const all = yield* list
      if (all.length === 0) return yield* note("there are no consumers")
      yield* reportAll(all, columns)
      yield* Operator.noteHints(all.flatMap(hintsOf))
    },
    (command) => Operator.explainErrors(command)
  )
).pipe(
  describe(
    "Inspects and manages topic consumers. Without a subcommand, lists them; LAG is the age of the next event. Requires the cloud key, if the cloud has one",
    "distri consumers",
    "distri consumers forget Ordered/mail"
  ),
  Command.withSubcommands([skip, forget]),
  withClient
)
