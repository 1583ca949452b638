// @module-tag long
import { Client } from "@distri/core"
import { AnswerPeer, ConnectPeer } from "@distri/core/peer/Protocol"
import { Address } from "@distri/rpc/transport/Address"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer, Logger, Schedule } from "effect"
import { NodePeer } from "../../src/index.ts"
import { startCloud } from "../../../harness/peer/cloud.ts"

it.live("[PE17] a node warns once if two devices answer for one peer, and not of a retry", () => {
  const lines: Array<string> = []
  const warnings = () => lines.filter((line) => line.includes("identity of the peer ana")).length
  return Effect.gen(function* () {
    const { enrol, home } = yield* startCloud()
    const [{ id }] = yield* Effect.all([enrol("ana"), enrol("ben")])
    const clientOf = (name: string) =>
      Effect.map(Layer.build(NodePeer.layerClient(home(name))), Context.get(Client))
    const [ana, ben] = yield* Effect.all([clientOf("ana"), clientOf("ben")])
    const session = "0".repeat(32)
    // The addresses are only stored, and never dialled.
    const answer = (port: number) =>
      ana.call(AnswerPeer, { session, addresses: [Address.make(`127.0.0.1:${port}`)] })
    yield* Effect.raceFirst(
      ben.call(ConnectPeer, { session, to: id, addresses: [] }),
      Effect.repeat(answer(1), Schedule.spaced(10))
    )
    yield* answer(1)
    assert.equal(warnings(), 0)
    yield* Effect.andThen(answer(2), answer(2))
    assert.equal(warnings(), 1)
  }).pipe(Effect.provide(Logger.layer([Logger.make(({ message }) => lines.push(String(message)))])))
})
