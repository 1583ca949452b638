/** The option, result and error types of the operations of `Peer`. */
import type * as DateTime from "effect/DateTime"
import type { DiskFailed } from "@distri/log/storage/Disk"
import type { SealError } from "./Envelope.ts"
import type * as Errors from "./PeerError.ts"
import type { PeerId } from "@distri/rpc/transport/PeerId"
import type { CloudError } from "./Protocol.ts"

/** @category models */
export interface PeerOptions {
  /** Where the peer keeps its resources and what it has downloaded. One process at a time uses it. */
  readonly folder: string
  /** Where other peers dial this one. Default: a free port on all interfaces. */
  readonly listen?: string | undefined
  /**
   * The IP addresses and ports that other peers should dial, for example a forwarded port. Default: the
   * addresses of the listener.
   */
  readonly advertise?: ReadonlyArray<string> | undefined
  /**
   * If `false`, all connections are relayed through a node, which hides this peer's address from others.
   * Default `true`.
   */
  readonly direct?: boolean | undefined
}

/**
 * A resource to publish. `name` has 1 to 200 bytes and is not a path. `bytes` has 1 byte to 16 MiB.
 *
 * @category models
 */
export interface ResourceSource {
  readonly name: string
  readonly bytes: Uint8Array
}

/** @category models */
export interface PublishOptions {
  /** Selects the resources that stay published although this call does not list them. Default: none. */
  readonly keep?: ((name: string) => boolean) | undefined
}

/** The result of `Peer.publishInfo`. @category models */
export interface Published {
  /** The names of the resources that are new or have new content. */
  readonly changed: ReadonlyArray<string>
  /** The names of the resources that were unpublished. */
  readonly removed: ReadonlyArray<string>
}

/** Narrows `Peer.fetchCatalog` to one owner, one resource name, or both. @category models */
export interface CatalogFilter {
  readonly owner?: PeerId | undefined
  readonly name?: string | undefined
}

/** @category models */
export interface GrantOptions {
  /** When the grant expires, by the cloud's clock. `null` means never, the default for a new grant. */
  readonly expires?: DateTime.DateTime | Date | null | undefined
}

/** A change to a grant. Omitted fields stay unchanged. @category models */
export interface GrantChange extends GrantOptions {
  /** The total number of allowed views, including those already used. If none remain, the grant ends. */
  readonly views?: number | undefined
  /** If `true`, ends the grant; `views` and `expires` are then not applied. */
  readonly revoke?: boolean | undefined
}

/** How two peers are connected: directly, or through a node that relays. @category models */
export type Path = "direct" | "relayed"

/** @category models */
export interface AccessOptions {
  /** Called when a download begins or resumes, and after each received chunk. Counts are in bytes. */
  readonly onProgress?:
    | ((progress: {
        readonly received: number
        readonly total: number
        readonly path: Path
      }) => void)
    | undefined
}

/** The result of `Peer.accessResource`. @category models */
export interface Viewed {
  readonly bytes: Uint8Array
  /** The views that are left after this one. */
  readonly remaining: number
  /** How the encrypted file was fetched. `local` means that it was cached from an earlier view. */
  readonly path: Path | "local"
}

type SignatureError = Errors.BadSignature | Errors.WrongKind
type GrantEndedError = Errors.Exhausted | Errors.Revoked | Errors.Expired
type ResourceError =
  | Errors.InvalidName
  | Errors.NoSuchResource
  | Errors.ContentReplaced
  | Errors.ContentDamaged

/** @category errors */
export type FindPeerError = CloudError | Errors.UnknownPeer | SignatureError
/** The errors of a call to another peer. @category errors */
export type ConnectError =
  | CloudError
  | Errors.PeerUnreachable
  | Errors.UnknownPeer
  | Errors.RateLimited
/** The errors of `Peer.publishInfo`. @category errors */
export type PublishError =
  | CloudError
  | DiskFailed
  | SealError
  | Errors.InvalidName
  | Errors.UnknownPeer
  | Errors.PeerLimitReached
/** The errors of `Peer.requestResource`. @category errors */
export type RequestError =
  | CloudError
  | Errors.InvalidName
  | Errors.NoSuchResource
  | Errors.AlreadyGranted
  | Errors.PeerLimitReached
/** The errors of `Peer.grantResource`. @category errors */
export type GrantError =
  | FindPeerError
  | ResourceError
  | Errors.NoSuchRequest
  | Errors.Expired
  | Errors.PeerLimitReached
/** The errors of `Peer.updatePermissions`. @category errors */
export type UpdateError = CloudError | Errors.NoSuchGrant | GrantEndedError
/** The errors of `Peer.accessResource`. @category errors */
export type AccessError =
  | ConnectError
  | DiskFailed
  | SignatureError
  | GrantEndedError
  | ResourceError
  | Errors.NoSuchGrant
  | Errors.GrantUnusable
