/** Chooses the addresses of the nodes of `distri dev`. */
import { Address, Transport } from "@distri/core"
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import { AddressFlag } from "../terminal/Connection.ts"
import { failCommand } from "../terminal/Program.ts"

export const nodesMax = 50

export const requireLoopback = (address: Address.Address) =>
  Address.isLoopback(address)
    ? Effect.succeed(address)
    : failCommand(`distri dev has no login, so it cannot listen on ${address}; use 127.0.0.1`)

/**
 * One address per node: those of `--address` or `--node-port`, then the ports after its last one. Fails if one is in use. Port 0
 * stands for any free ports, which also replace a busy default. `moved` then has its error.
 */
export const chooseAddresses = Effect.fnUntraced(function* (
  count: number | undefined,
  nodePort?: number
) {
  if ((yield* Transport).isProven)
    return yield* failCommand("distri dev runs without a key; unset DISTRI_KEY")
  const address = yield* AddressFlag
  if (nodePort !== undefined && address !== undefined)
    return yield* failCommand("--node-port and --address both set the nodes' ports; give only one")
  if (nodePort !== undefined && (nodePort < 0 || nodePort > 65_535))
    return yield* failCommand("--node-port must be from 0 to 65535")
  const flag = nodePort === undefined ? address : `127.0.0.1:${nodePort}`
  const given = yield* Effect.fromResult(Address.list(flag ?? "127.0.0.1:7400"))
  yield* Effect.forEach(given, requireLoopback)
  const nodeCount = count ?? given.length
  if (nodeCount > nodesMax)
    return yield* failCommand(`--nodes can be at most ${nodesMax}, because each node is a process`)
  // Below the ports that systems give to outgoing connections, so that none is taken while its node restarts.
  const anyPorts = Random.nextIntBetween(20_000, 30_000).pipe(
    Effect.flatMap((port) => probe([Address.withPort(given[0]!, port)], nodeCount)),
    Effect.retry({ times: 20 })
  )
  const isAny = given.some((each) => Address.parts(each).port === 0)
  return yield* (isAny ? anyPorts : probe(given, nodeCount)).pipe(
    Effect.map((addresses) => ({ addresses, moved: undefined })),
    Effect.catchIf(
      () => flag === undefined,
      (moved) => Effect.map(anyPorts, (addresses) => ({ addresses, moved }))
    )
  )
})

const probe = Effect.fnUntraced(function* (given: ReadonlyArray<Address.Address>, count: number) {
  const transport = yield* Transport
  const last = given.at(-1)!
  const { port } = Address.parts(last)
  if (port + count > 65_536)
    return yield* failCommand(`the first node needs a port of at most ${65_536 - count}`)
  const addresses = Array.from(
    { length: count },
    (_, index) => given[index] ?? Address.withPort(last, port + index - given.length + 1)
  )
  for (const address of addresses) {
    const probePort = Effect.scoped(transport.listen(address))
    yield* Effect.catchTag(probePort, "ListenFailed", ({ message, reason }) =>
      failCommand(
        reason === "AddressInUse"
          ? `${address} is in use; stop that program, which may be another distri dev, or choose other ports: --node-port 8400`
          : message
      )
    )
  }
  return addresses
})
