/**
 * `distri invite`, `enrol` and `peers`: add a device to a cloud as a peer, and list the peers.
 *
 * An invite is a line of text that lets one device enrol. Making one needs the cloud key, the secret that the
 * nodes share.
 */
import { Address, Client, directoryOf } from "@distri/core"
import { Invite, NodePeer } from "@distri/node"
import * as Arr from "effect/Array"
import * as Argument from "effect/cli/Argument"
import * as Command from "effect/cli/Command"
import * as Flag from "effect/cli/Flag"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import { existsSync } from "node:fs"
import { readCloudKey } from "./ClientKey.ts"
import { type AddressFlag, clientLayer, seeds } from "./terminal/Connection.ts"
import * as Files from "./terminal/Files.ts"
import { durationFlag } from "./terminal/Flags.ts"
import { decode } from "./formats/text.ts"
import { describe, formatBytes, note, report } from "./terminal/Output.ts"
import { folder, resolveHome } from "./PeerFlags.ts"
import { failCommand } from "./terminal/Program.ts"

export const invite = Command.make(
  "invite",
  {
    name: Argument.String("NAME").pipe(
      Argument.withDescription("The new peer's name, as other peers and handlers see it")
    ),
    validFor: durationFlag("for").pipe(
      Flag.withDefault(Duration.hours(24)),
      Flag.withDescription("How long the invite is valid. Default 24h")
    )
  },
  Effect.fnUntraced(function* ({ name, validFor }) {
    // A peer would get the rights of that key. The nodes refuse any other name that they trust, at the enrolment.
    if (name === "gateway" || existsSync(`${name}.key`))
      return yield* failCommand(
        `${name} is the name of a client key; invite the peer under another name`
      )
    const nodes = yield* seeds
    const line = yield* Invite.make(name, yield* readCloudKey, { nodes, validFor })
    yield* report({ name, invite: line }, line)
    // The seeds are parsed addresses, so the filter only narrows their type.
    if (nodes.filter(Address.is).every(Address.isLoopback))
      yield* note(
        `this invite names ${nodes.join(", ")}, so it works on this machine only; set DISTRI_NODES to addresses that the device can reach`
      )
  })
).pipe(
  describe(
    "Prints an invite that lets one device join as a peer. Send it privately. Requires the cloud key in DISTRI_KEY and the node addresses in DISTRI_NODES, but not a running cloud",
    "DISTRI_KEY=cloud.key DISTRI_NODES=10.0.0.1:7400 distri invite ana"
  )
)

export const enrol = Command.make(
  "enrol",
  {
    inviteParts: Argument.String("INVITE").pipe(
      Argument.variadic(),
      Argument.withDescription("The line that distri invite printed. Default: standard input")
    ),
    folder,
    again: Flag.Boolean("again").pipe(
      Flag.withDefault(false),
      Flag.withDescription(
        "Enrols the peer in this folder again, after the cloud key was replaced or the peer has missed a rotation"
      )
    )
  },
  Effect.fnUntraced(function* ({ again, folder, inviteParts }) {
    if (inviteParts.length === 0 && process.stdin.isTTY)
      return yield* failCommand("give the invite: distri enrol INVITE, or distri enrol < FILE")
    // An invite has no spaces, but one that an email has wrapped arrives as several arguments.
    const inviteText = inviteParts.join("") || (yield* Stream.mkString(decode(Files.read("-"))))
    const home = yield* resolveHome(folder)
    const { id, name } = yield* NodePeer.enrol(inviteText, { ...home, again })
    yield* report(
      { name, id, folder: home.folder },
      `enrolled as ${name}, with the id ${id}\nits keys are in ${home.folder}, and nowhere else`
    )
  })
).pipe(
  Command.withAlias("enroll"),
  describe(
    "Generates a peer's keys on this device, and joins the cloud that issued the invite",
    "distri enrol < invite.txt"
  )
)

const compareNames = (a: { readonly name: string }, b: { readonly name: string }) =>
  a.name.localeCompare(b.name)

export const peers = Command.make(
  "peers",
  { folder },
  Effect.fnUntraced(function* () {
    const { fetchCatalog, fetchPeers } = directoryOf(yield* Client)
    const resourcesByOwner = Arr.groupBy(
      yield* Stream.runCollect(fetchCatalog()),
      ({ owner }): string => owner
    )
    const sortedPeers = (yield* Stream.runCollect(fetchPeers)).toSorted(compareNames)
    if (sortedPeers.length === 0)
      yield* note('no peer has enrolled; "distri invite NAME" makes an invite')
    for (const { id, name } of sortedPeers) {
      const resources = (resourcesByOwner[id] ?? [])
        .map(({ bytes, name }) => ({ name, bytes }))
        .toSorted(compareNames)
      const lines = resources.map(
        (resource) => `\n  ${resource.name}  ${formatBytes(resource.bytes)}`
      )
      yield* report({ id, name, resources }, `${name}  ${id}${lines.join("")}`)
    }
  })
).pipe(
  describe(
    "Lists the peers of the cloud, with their ids and what they publish. Without --folder it uses DISTRI_KEY, if that is set",
    "distri peers"
  ),
  // With DISTRI_KEY and without --folder, connects with that key. Otherwise connects as the enrolled peer.
  Command.provide(({ folder }): Layer.Layer<Client, Error, typeof AddressFlag.Identifier> =>
    Option.isNone(folder) && process.env["DISTRI_KEY"] !== undefined
      ? clientLayer
      : Layer.unwrap(Effect.map(resolveHome(folder), NodePeer.layerClient))
  )
)
