/**
 * Collects every node's summary of its state (`Program.digest`) at the end of a run, retrying while the
 * digests differ or a node fails to provide one.
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Result from "effect/Result"
import type { Steps } from "../kernel/SimKernel.ts"
import type { AnyOptions } from "./Options.ts"
import type { Digest } from "./Check.ts"
import type { Machine } from "./Machine.ts"
import type { World } from "./World.ts"

/** The number of attempts, one second apart, which gives lagging nodes time to catch up. */
const attemptsMax = 10

type ComputeDigest = NonNullable<AnyOptions["digest"]>

export function* collectDigests(
  world: World,
  computeDigest: ComputeDigest
): Steps<ReadonlyMap<string, Digest>> {
  let digests = yield* collectOnce(world, computeDigest)
  for (let attempts = 1; attempts < attemptsMax && !allSucceedAndAgree(digests); attempts++) {
    yield* world.advance(1_000)
    digests = yield* collectOnce(world, computeDigest)
  }
  return digests
}

const allSucceedAndAgree = (digests: ReadonlyMap<string, Digest>): boolean => {
  const results = [...digests.values()]
  return results.every(Result.isSuccess) && new Set(results.map(Result.getOrThrow)).size === 1
}

function* collectOnce(
  world: World,
  computeDigest: ComputeDigest
): Steps<ReadonlyMap<string, Digest>> {
  const requests = world.nodes.map((node) => ({
    name: node.name,
    poll: startDigest(node, computeDigest)
  }))
  // Runs the simulation until all nodes have answered, for at most one second.
  yield* world.advance(1_000, () => requests.every(({ poll }) => poll() !== undefined))
  return new Map(
    requests.map(({ name, poll }) => [name, poll() ?? Result.fail("it does not answer")])
  )
}

/** Returns a function that polls for the digest. The digest is a failure if the node is down or starting. */
const startDigest = (node: Machine, computeDigest: ComputeDigest): (() => Digest | undefined) => {
  const { services } = node
  const fiber =
    services === undefined ? undefined : node.fork(Effect.provide(computeDigest, services))
  if (fiber === undefined) return () => Result.fail("it is not built")
  return () => {
    const exit = fiber.pollUnsafe()
    if (exit === undefined) return undefined
    return Exit.isSuccess(exit) ? Result.succeed(exit.value) : Result.fail(Cause.pretty(exit.cause))
  }
}
