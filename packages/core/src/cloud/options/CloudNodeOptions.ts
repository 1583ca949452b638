/** The options of `CloudNode.layer`. */
import type * as Duration from "effect/Duration"
import type * as Layer from "effect/Layer"
import type * as Collection from "@distri/database/collection/Collection"
import type { Options as DatabaseOptions } from "@distri/database/node/Database"
import type { EngineLayer } from "@distri/log/protocol/LogEngine"
import type * as RaftLog from "@distri/log/RaftLog"
import type * as DiskStorage from "@distri/log/storage/DiskStorage"
import type { Callers } from "@distri/rpc/request/Access"
import type * as Admission from "@distri/rpc/admission/pure/Admission"
import type { Storage } from "@distri/database/protocol/storage/Storage"
import type * as BackupService from "@distri/features/backup/BackupService"

/** @category models */
export interface CloudNodeOptions<EngineError = never> {
  /**
   * Where to listen: `127.0.0.1:7400`. Port 0 takes any free port. Without a cloud key (the secret that
   * authenticates nodes and clients), only loopback addresses are allowed.
   */
  readonly listen: string
  /** Where others reach this node: `10.0.0.1:7400`. Default: where it listens. */
  readonly advertise?: string | undefined
  /**
   * The node's unique name: up to 128 letters, digits and `. _ : @ [ ] -`. It identifies the node and is
   * never dialled. Default: the advertised address. A named node may restart at another address.
   */
  readonly name?: string | undefined
  /**
   * The addresses of other nodes: all of them on the cloud's first start, at least one later. An element may
   * be a comma-separated list. Default: none, which starts a single-node cloud that others may join.
   */
  readonly seeds?: ReadonlyArray<string>
  /** The cloud's name. Nodes and clients configured with another name are rejected. Default `distri`. */
  readonly cluster?: string
  /**
   * The folder for this node's copy of the log, not shared with other nodes. With it, acknowledged writes
   * survive a power loss on all nodes. With `":memory:"`, the log survives only while a majority of the voters
   * runs. A cloud cannot mix the two modes: a node with the other mode is not admitted. Default: memory, but a node
   * with collections, workers, files or backups does not start without `data` or `engine`, except in tests.
   */
  readonly data?: string | undefined
  /**
   * The path of a backup that a new cloud starts from. Give the same backup to every node. The node then
   * joins only a cloud restored from that backup, and refuses to start if `data` holds any other cloud.
   */
  readonly restore?: string | undefined
  /**
   * Lets a node start although `data`, `engine` or `restore` is behind the backups in `storage`, and gives up their later
   * writes. The refusal prints the value, which is valid only for those writes.
   */
  readonly abandon?: string | undefined
  /**
   * Lets a node start although a new `expires` would delete stored documents. The refusal prints the value, such as
   * `"sessions:until"`. Separate several with commas.
   */
  readonly confirmExpiry?: string | undefined
  /**
   * `PostgresEngine.layer({ url })` of `distri/postgres` keeps the documents in PostgreSQL, so that they need not
   * fit into memory. `JetStreamLog.layer({ servers })` of `distri/jetstream` keeps only the log on other servers.
   * The node then has no vote and needs no seeds. Cannot be combined with `data`, `restore` or `log`; PostgreSQL
   * also refuses `backup.continuous` and `databaseLimits.maxResultBytes`. Default: the nodes keep everything.
   */
  readonly engine?: EngineLayer<EngineError> | undefined
  /** The log's retention, timing and voters. Each field documents its default. */
  readonly log?:
    | (Omit<RaftLog.Options, "beforeEmptyStart" | "cluster" | "initial" | "node" | "voter"> &
        Pick<DiskStorage.Options, "segmentBytes">)
    | undefined
  /**
   * `false` makes a compute-only node: a replica that never votes, leads or bootstraps a cloud, so it can join and
   * leave without changing the voters. It needs a seed or an `engine`, but no `data`. Default true: the node may vote.
   */
  readonly voter?: boolean | undefined
  /**
   * Whether a stopping node gives up its vote. Default: true without `data`. With `data`, only if the node is
   * the sole voter and another node can take over.
   */
  readonly leaveOnStop?: boolean | undefined
  /** The node's relative weight in placement. Default: the number of cores. */
  readonly capacity?: number
  /**
   * Typed collections that the node creates or changes before it is ready. It does not start if the stored documents
   * violate a changed declaration. A node that becomes ready without a leader does this as soon as there is one.
   */
  readonly collections?: ReadonlyArray<Collection.Any>
  /**
   * The leader rewrites the documents of `collections` that need an upgrade, once all nodes have had the new schema
   * for this long. The previous release may not read them afterwards. `false` leaves it to `distri migrate`. Default:
   * 10 minutes in an `App`, and otherwise `false`.
   */
  readonly migrateAfter?: Duration.Input | false | undefined
  /** How long stopping may take. Default 25 s, below the usual 30 s before a SIGKILL. */
  readonly drainTimeout?: Duration.Input
  /**
   * Who may use the database directly, besides the nodes and the operator. Default: on a node without users, holders of
   * the cloud key, or local programs in a cloud without a key; otherwise nobody, as with `nodes`. A function adds the
   * callers for which it returns `true`. They may use all documents, whatever the rules.
   */
  readonly database?: "nodes" | Exclude<Callers, string> | undefined
  /**
   * A schedule of backups into `storage`, or only the callers that may take one. Default: no schedule, and holders
   * of the cloud key. In a cloud without a key: the callers that may use the database.
   */
  readonly backup?: BackupService.BackupSchedule | Callers | undefined
  /** Keeps files and scheduled backups, the same for all nodes: `S3.layer({ bucket })` or `FolderStorage.layer(path)`. */
  readonly storage?: Layer.Layer<Storage, unknown> | undefined
  /** Limits of the database. Each node checks the writes that it receives, so give all nodes the same. */
  readonly databaseLimits?:
    | Pick<
        DatabaseOptions,
        "maxBytes" | "maxDocuments" | "maxResultBytes" | "changesMax" | "maxScanned"
      >
    | undefined
  /**
   * The highest language (version of the log's commands) that this node lets the cloud enable: at least 5,
   * and by default the latest. Writes that need a later one are refused, so the cloud can still be downgraded to a release
   * that lacks it.
   */
  readonly language?: number | undefined
  /** Limits on the requests that the node accepts. Each field documents its unit and default. */
  readonly limits?: Partial<Admission.Limits>
}
