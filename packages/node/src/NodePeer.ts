/**
 * Enrols and runs a peer on Node.js. The peer's identity and data are stored in one folder.
 *
 * ```ts
 * yield* NodePeer.enrol(invite, { folder: "ana" })               // once
 * yield* Effect.provide(program, NodePeer.layer({ folder: "ana" }))
 * ```
 *
 * To enrol is to join a cloud with an invite (see `Invite.ts`). The peer receives a credential: its
 * certificate, signed with the cloud key (see `KeyFile.ts`), and the cloud's CA certificates.
 */
import { Client } from "@distri/core/Client"
import { Disk } from "@distri/log/storage/Disk"
import * as Options from "@distri/rpc/base/Options"
import { cardOf } from "@distri/core/peer/Grant"
import type { PeerOptions } from "@distri/core/peer/Operations"
import { optionTable, Peer, type PeerStartError } from "@distri/core/Peer"
import { InviteInvalid } from "@distri/core/peer/PeerError"
import { PeerKeys, PeerTransport } from "@distri/core/peer/PeerPlatform"
import { CloudName, Enrol } from "@distri/core/peer/Protocol"
import type { PeerInfo } from "@distri/core/peer/Records"
import { signerOf } from "@distri/core/peer/Signed"
import * as Address from "@distri/rpc/transport/Address"
import { Transport } from "@distri/rpc/transport/Transport"
import type { MiddlewareOf } from "@distri/rpc/service/Service"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Redacted from "effect/Redacted"
import type * as Rpc from "effect/rpc/Rpc"
import type * as RpcGroup from "effect/rpc/RpcGroup"
import { randomBytes } from "node:crypto"
import * as Certificate from "./certificate.ts"
import * as Credentials from "./credentials.ts"
import * as PeerFile from "./peerFile.ts"
import * as TlsPeerTransport from "./peerTransport.ts"
import { PlatformWithoutTransport } from "./platform.ts"
import { wildcardAddress } from "./settings.ts"
import * as TlsSockets from "./tlsSockets.ts"
import * as Invite from "./Invite.ts"
import * as KeyFile from "./KeyFile.ts"

export { PeerFolderRefused } from "./peerFile.ts"

/**
 * Where a peer stores its identity, and where it finds its cloud.
 *
 * @category models
 */
export interface PeerLocation {
  readonly folder: string
  /** The node addresses. Default: those in the invite. */
  readonly seeds?: ReadonlyArray<string> | undefined
}

const locationTable: Options.Table<PeerLocation> = { folder: true, seeds: true }
const settings = {
  synonyms: { directory: "folder", dir: "folder", data: "folder", nodes: "seeds" }
}
const checkEnrolOptions = Options.checker<PeerLocation & { readonly again?: boolean }>(
  "NodePeer.enrol",
  { ...locationTable, again: Options.boolean },
  settings
)
const checkLayerOptions = Options.checker<Parameters<typeof layer>[0]>(
  "NodePeer.layer",
  { ...optionTable, ...locationTable },
  settings
)
const checkLocation = Options.checker("NodePeer.layerClient", locationTable, settings)

/**
 * Generates the keys of a peer in `folder`, and has the cloud certify them. `text` contains the invite,
 * possibly among other words.
 *
 * The keys are stored first, so the call can be retried after any failure. Set `again` to re-enrol an
 * existing peer that missed a rotation of the cloud key. The peer keeps its identity.
 *
 * @category constructors
 */
export const enrol = Effect.fnUntraced(
  function* (text: string, options: PeerLocation & { readonly again?: boolean }) {
    checkEnrolOptions(options)
    const { again = false, folder, seeds } = options
    const encodedInvite = Invite.extract(String(text)) ?? ""
    const invite = Invite.read(encodedInvite)
    if (invite === undefined) return yield* new InviteInvalid()
    const { name } = invite
    const addresses = yield* Effect.fromResult(Address.list(String(seeds ?? invite.nodes)))
    yield* checkFolder(folder)
    const disk = yield* Disk
    yield* disk.makeDirectory(folder)
    yield* disk.lock(folder)
    const existingFile = yield* PeerFile.read(folder)
    const issue = existingFile && findEnrolmentConflict(existingFile, invite, again)
    if (issue !== undefined) return yield* new PeerFile.PeerFolderRefused({ folder, issue })

    const { call } = yield* connectAnonymously(addresses, invite)
    const cloudName = yield* call(CloudName, undefined)
    // If an unfinished enrolment has left keys under another name, they are replaced.
    const hasKeys = existingFile?.name === name
    // The private keys: Ed25519 for signing, and X25519 for key exchange.
    const secrets = hasKeys ? existingFile : { signing: randomBytes(32), exchange: randomBytes(32) }
    const file = { ...secrets, format: 1, name, cloud: cloudName, nodes: addresses } as const
    if (!hasKeys) yield* PeerFile.write(folder, file)
    const card = yield* cardOf(keysOf(file))
    yield* PeerFile.write(folder, {
      ...file,
      credential: yield* call(Enrol, { invite: encodedInvite, card })
    })
    return { id: signerOf(card), name } satisfies PeerInfo
  },
  Effect.scoped,
  Effect.provide(PlatformWithoutTransport)
)

/**
 * Runs the peer that has enrolled in `folder`, and a `Client` with its key. The layer is ready once the
 * cloud has renewed the credential. If all nodes are on this machine, the peer listens on loopback only.
 *
 * `services`: what other peers may call. The layer requires a handler for each.
 *
 * @category layers
 */
export const layer = <Rpcs extends Rpc.Any = never>(
  options: PeerLocation & PeerOptions & { readonly services?: RpcGroup.RpcGroup<Rpcs> | undefined }
): Layer.Layer<
  Peer | Client,
  PeerStartError | PeerFile.PeerFolderRefused,
  Rpc.ToHandler<Rpcs> | MiddlewareOf<Rpcs>
> =>
  Layer.unwrap(
    Effect.gen(function* () {
      checkLayerOptions(options)
      const { advertise, direct, folder, services } = options
      const { ClientLayer, KeysAndTransportsLayer, seeds } = yield* loadPeer(options)
      const listen =
        options.listen ??
        (seeds.every(Address.isLoopback) ? "127.0.0.1:0" : yield* wildcardAddress(0))
      return Peer.layer({ advertise, direct, folder, listen, services }).pipe(
        Layer.provide(KeysAndTransportsLayer),
        Layer.provideMerge(ClientLayer)
      )
    })
  ).pipe(Layer.provide(PlatformWithoutTransport))

/**
 * Provides only the `Client` of an enrolled peer. Works even while another process runs the peer.
 *
 * @category layers
 */
export const layerClient = (
  location: PeerLocation
): Layer.Layer<Client, Address.InvalidAddress | PeerFile.PeerFolderRefused> =>
  Layer.unwrap(
    Effect.gen(function* () {
      checkLocation(location)
      return (yield* loadPeer(location)).ClientLayer
    })
  ).pipe(Layer.provide(PlatformWithoutTransport))

/**
 * Returns a client that has no certificate and keeps one connection open (`warm`). Dials the seeds first, to
 * fail immediately if none is reachable: a call would retry for 30 s.
 */
const connectAnonymously = Effect.fnUntraced(function* (
  seeds: ReadonlyArray<Address.Address>,
  { authority }: Invite.Invite
) {
  const credentials = Credentials.fromAuthorities([authority])
  const AnonymousClient = Layer.provideMerge(
    Client.layer({ seeds, warm: 1 }),
    layerTransportToNodes(() => credentials)
  )
  const services = yield* Layer.build(AnonymousClient)
  const { dial } = Context.get(services, Transport)
  yield* Effect.raceAll(seeds.map((seed) => Effect.scoped(dial(seed))))
  return Context.get(services, Client)
})

/**
 * Returns why the invite must not replace the peer in the folder, or `undefined` if it may. If the credential
 * lacks the invite's CA certificate (`authority`), the invite is from another cloud, or the cloud key was
 * rotated. The two cases are indistinguishable, so the caller must confirm with `again`.
 */
const findEnrolmentConflict = (
  { credential, name, nodes }: PeerFile.PeerFile,
  invite: Invite.Invite,
  again: boolean
) => {
  if (credential === undefined) return undefined
  const folderTakenMessage = `belongs to the peer ${name} of the cloud at ${nodes.join(", ")}; choose another folder`
  if (name !== invite.name) return folderTakenMessage
  return again || credential.includes(invite.authority)
    ? undefined
    : `${folderTakenMessage}, or use the option "again" if that cloud has a new key`
}

/** Reads the enrolled peer in `folder`, and builds its layers. They always use the latest credential. */
const loadPeer = Effect.fnUntraced(function* ({ folder, seeds: givenSeeds }: PeerLocation) {
  yield* checkFolder(folder)
  const disk = yield* Disk
  const file = yield* PeerFile.read(folder)
  if (file?.credential === undefined) {
    const issue = 'has no peer; enrol there first: "distri enrol INVITE", or NodePeer.enrol'
    return yield* new PeerFile.PeerFolderRefused({ folder, issue })
  }
  const seeds = yield* Effect.fromResult(Address.seeds(givenSeeds ?? file.nodes))
  const privateKeyPem = Certificate.privateKey(file.signing).export({
    type: "pkcs8",
    format: "pem"
  })
  const parseCredential = (credential: string) =>
    Effect.map(KeyFile.read(`${privateKeyPem}${credential}`, "the certificate"), (key) => ({
      credential,
      tls: Credentials.make(key)
    }))
  let active = yield* Effect.mapError(parseCredential(file.credential), () =>
    PeerFile.damagedFileError(folder)
  )

  const installCredential = Effect.fnUntraced(
    function* (credential: string) {
      if (credential === active.credential) return
      const next = yield* parseCredential(credential)
      yield* PeerFile.write(folder, { ...file, credential })
      active = next
    },
    Effect.provideService(Disk, disk),
    Effect.catch(({ message }) =>
      Effect.logWarning(`this peer keeps its old certificate: ${message}`)
    )
  )
  const KeysAndTransportsLayer = Layer.mergeAll(
    layerTransportToNodes(() => active.tls),
    Layer.succeed(PeerKeys, { ...keysOf(file), renewed: installCredential }),
    Layer.effect(
      PeerTransport,
      TlsPeerTransport.make(() => active.tls)
    )
  )
  const ClientLayer = Layer.provide(
    Client.layer({ seeds, cluster: file.cloud }),
    KeysAndTransportsLayer
  )
  return { ClientLayer, KeysAndTransportsLayer, seeds }
})

const checkFolder = (folder: unknown) =>
  typeof folder === "string" && folder !== ""
    ? Effect.void
    : Effect.die(new TypeError('a peer needs a folder for its keys: { folder: "ana" }'))

const keyMismatchMessage = "it has another cloud key; ask for a new invite, and enrol with it"

const layerTransportToNodes = (credentials: () => Credentials.Credentials) =>
  Layer.effect(
    Transport,
    TlsSockets.makeTransport(credentials, /* remoteKind */ "node", keyMismatchMessage)
  )

const keysOf = ({ cloud, exchange, name, signing }: PeerFile.PeerFile) => ({
  name,
  cloud,
  signing: Redacted.make(signing),
  exchange: Redacted.make(exchange)
})
