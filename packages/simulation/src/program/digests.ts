/** Collects the state digest of every node at the end of a run, retrying while the digests differ. */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Result from "effect/Result"
import type { AnyOptions } from "./Options.ts"
import type { Digest } from "./Check.ts"
import type { Machine } from "./Machine.ts"
import type { World } from "./World.ts"

/** The number of attempts, one second apart, which gives lagging nodes time to catch up. */
const triesMax = 10

export const digestsOf = (
  world: World,
  digest: NonNullable<AnyOptions["digest"]>
): ReadonlyMap<string, Digest> => {
  let digests = once(world, digest)
  for (let tries = 1; tries < triesMax && !allEqual(digests); tries++) {
    world.advance(1_000)
    digests = once(world, digest)
  }
  return digests
}

const allEqual = (digests: ReadonlyMap<string, Digest>): boolean => {
  const all = [...digests.values()]
  return all.every(Result.isSuccess) && new Set(all.map(Result.getOrThrow)).size === 1
}

const once = (
  world: World,
  digest: NonNullable<AnyOptions["digest"]>
): ReadonlyMap<string, Digest> => {
  const asked = world.nodes.map((node) => ({ name: node.name, answer: ask(node, digest) }))
  world.advance(1_000, () => asked.every(({ answer }) => answer() !== undefined))
  return new Map(
    asked.map(({ name, answer }) => [name, answer() ?? Result.fail("it does not answer")])
  )
}

/** Starts `digest` on the node. Returns a function that polls for the result. */
const ask = (
  node: Machine,
  digest: NonNullable<AnyOptions["digest"]>
): (() => Digest | undefined) => {
  const { services } = node
  const fiber = services === undefined ? undefined : node.fork(Effect.provide(digest, services))
  if (fiber === undefined) return () => Result.fail("it is not built")
  return () => {
    const exit = fiber.pollUnsafe()
    if (exit === undefined) return undefined
    return Exit.isSuccess(exit) ? Result.succeed(exit.value) : Result.fail(Cause.pretty(exit.cause))
  }
}
