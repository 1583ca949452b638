/** The stage that asks the gate, and applies the rules of a collection (AC3 to AC5). */
import * as Effect from "effect/Effect"
import type { Stored } from "@distri/store/state/State"
import { orphansOf } from "../corrections/reads.ts"
import { asTestedBy, upgraded } from "../stored/upgraded.ts"
import type { SendWrite, Stage, WriteRequest, WritingRun } from "./Stage.ts"

export const access: Stage = {
  appliesTo: (host) => host.gate.options.hasUsers,

  ignoresReads: (host, definition) => host.gate.isOpenToAll(definition),

  read: (request, run, next) => run.rules.read(request, (allowed) => next(allowed, run)),

  write: (request, run, next) =>
    run.rules.write(request.definition, request.operation, (permit, visibleIn) =>
      writeUnderPermit({ ...request, permit, visibleIn }, run, next)
    ),

  checkMatches: (request, run) => requireWritable(request, run, request.matches),

  check: (applied, run) =>
    applied.permit &&
    requireWritable(
      applied,
      run,
      applied.changes.flatMap(({ after }) => after ?? [])
    )
}

const writeUnderPermit = (request: WriteRequest, run: WritingRun, next: SendWrite) => {
  const { definition, permit } = request
  if (permit === undefined) return next(request, run)
  const getHolder = (id: string) =>
    Effect.flatMapEager(run.writer.get(definition.collection, id), (stored) =>
      stored ? upgraded(definition, stored) : Effect.undefined
    )
  const afterCascades = (stored: Stored | undefined) =>
    Effect.flatMapEager(orphansOf(run.reader, definition), (orphans) =>
      orphans && stored ? orphans.correct(definition, stored) : Effect.succeed(stored)
    )
  return permit.apply(request.operation, {
    apply: (operation) => next({ ...request, operation }, run),
    get: (id) => Effect.flatMapEager(getHolder(id), afterCascades),
    getHolder,
    deny: (denial) => deny(request, run, denial)
  })
}

const requireWritable = (request: WriteRequest, run: WritingRun, all: ReadonlyArray<Stored>) => {
  const { definition, permit } = request
  if (permit === undefined) return undefined
  return Effect.flatMapEager(asTestedBy(permit, definition, all), (shown) => {
    const denial = permit.check(shown)
    return denial === undefined ? Effect.void : deny(request, run, denial)
  })
}

const deny = ({ permit }: WriteRequest, { writer }: WritingRun, denial: Error) =>
  permit?.mayBeRefused ? Effect.die(denial) : writer.abort(denial)
