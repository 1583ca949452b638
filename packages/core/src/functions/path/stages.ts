/**
 * The data path. Every read and write of `db` passes these stages in this order, and then reaches the run's reader or
 * writer, which records it. The writer calls the `Hooks` of the stages in the same order.
 */
import * as Effect from "effect/Effect"
import { memoize } from "effect/Function"
import type { Any } from "../../database/collection/Collection.ts"
import type { FunctionHost } from "../../database/node/FunctionHost.ts"
import { perform } from "../ReadRequest.ts"
import { access } from "./access.ts"
import { corrections } from "./corrections.ts"
import { files, filesInPayloads } from "./files.ts"
import { references } from "./references.ts"
import { requiredMembers } from "./requiredMembers.ts"
import type { Hook, Hooks, SendRead, SendWrite, Stage, WritingRun } from "./Stage.ts"

const stages: ReadonlyArray<Stage> = [
  access,
  corrections,
  references,
  requiredMembers,
  files,
  filesInPayloads
]

/** The stages that apply to one collection on one node, joined. */
export interface Path {
  readonly read: SendRead
  /** For the reads of a rule itself. */
  readonly readWithoutAccess: SendRead
  readonly write: SendWrite
  readonly observe: (result: unknown, run: WritingRun) => void
}

export const pathsOn = memoize((host: FunctionHost) =>
  memoize((definition: Any): Path => {
    const used = stages.filter((stage) => stage.appliesTo(host, definition))
    const reading = used.filter((stage) => !stage.ignoresReads?.(host, definition))
    return {
      read: joinReads(reading),
      readWithoutAccess: joinReads(reading.filter((stage) => stage !== access)),
      write: joinWrites(used),
      observe: (result, run) => {
        for (const stage of used) stage.observe?.(result, run)
      }
    }
  })
)

const joinReads = (used: ReadonlyArray<Stage>) =>
  used.reduceRight<SendRead>(
    (next, { read }) => (read ? (request, run) => read(request, run, next) : next),
    (request, run) => perform(request, run.reader.stored)
  )

const joinWrites = (used: ReadonlyArray<Stage>) => {
  const hooks: Hooks = {
    checkMatches: inOrder(used.map((stage) => stage.checkMatches)),
    check: inOrder(used.map((stage) => stage.check)),
    follow: inOrder(used.map((stage) => stage.follow))
  }
  return used.reduceRight<SendWrite>(
    (next, { write }) => (write ? (request, run) => write(request, run, next) : next),
    (request, run) => run.writer.apply(request, hooks)
  )
}

const inOrder = <A>(hooks: ReadonlyArray<Hook<A> | undefined>) =>
  hooks
    .filter((hook) => hook !== undefined)
    .reduceRight<Hook<A>>(
      (rest, hook) => (subject, run) => {
        const first = hook(subject, run)
        return first === undefined
          ? rest(subject, run)
          : Effect.flatMap(first, () => rest(subject, run) ?? Effect.void)
      },
      () => undefined
    )
