/** Validates the arguments of `CloudNode.layer` at startup, with messages that explain the fix. */
import * as Layer from "effect/Layer"
import * as Result from "effect/Result"
import type * as Rpc from "effect/rpc/Rpc"
import * as Schema from "effect/Schema"
import * as Language from "@distri/store/command/Language"
import { ClusterId } from "@distri/log/protocol/ReplicatedLog"
import { type AccessKind, isCallers, type Repeat } from "@distri/rpc/request/Access"
import * as Fingerprint from "@distri/rpc/service/Fingerprint"
import type * as Service from "@distri/rpc/service/Service"
import { optionsOf } from "@distri/rpc/service/Service"
import { NodeId, reportMaxBytes, UpdateInfo } from "@distri/rpc/wire/UpdateInfo"
import * as Address from "@distri/rpc/transport/Address"
import { backupCallers, storageIssue } from "@distri/features/backup/options"
import * as VoterPolicy from "@distri/log/pure/VoterPolicy"
import * as Options from "@distri/rpc/base/Options"
import * as Admission from "@distri/rpc/admission/pure/AdmissionState"
import { engineOfVariable } from "./Deployment.ts"
import type { CloudNodeOptions } from "./CloudNodeOptions.ts"

/** Service names are kept short, because every request includes one. */
const serviceNameMaxLength = 128
/**
 * Space reserved in a report (`UpdateInfo`) for everything but services: the node's own fields and its
 * collections.
 */
const reservedBytes = 2048

const accessKinds: ReadonlyArray<AccessKind> = ["internal", "public", "database"]
const repeatValues: ReadonlyArray<Repeat> = ["read", "pure", "keyed", "once"]

type Services = ReadonlyMap<string, Rpc.Any>

/** Returns a message if the node cannot offer `custom` beside its `builtIn` services. */
export const servicesIssue = (
  custom: Services | undefined,
  builtIn: Services
): string | undefined => {
  // `custom` is the `requests` of what should be a group. A JavaScript caller may have passed anything.
  if (custom?.keys === undefined)
    return "a node offers a group of services, even if there is only one: CloudNode.layer(RpcGroup.make(Shout), { ... })"
  return offeredIssue(custom, builtIn, "node") ?? reportSizeIssue(custom, builtIn)
}

/** The checks of `servicesIssue` that apply to a peer too. */
export const offeredIssue = (
  custom: Services,
  builtIn: Services,
  host: "node" | "peer"
): string | undefined => {
  const taken = [...custom.keys()].filter((name) => builtIn.has(name))
  if (taken.length > 1)
    return `every ${host} has the services ${taken.join(", ")} of its own, which would shadow yours; give yours other names`
  if (taken.length > 0)
    return `every ${host} has a service ${taken[0]} of its own, which would shadow yours; give yours another name`
  for (const [name, service] of custom) {
    if (name === "" || name.length > serviceNameMaxLength)
      return `a service has a name of 1 to ${serviceNameMaxLength} characters, and this one has ${name.length}: "${name.slice(0, 40)}"`
    const { access, callers, concurrency, repeat } = optionsOf(service as Service.Any)
    // Without `callers`, `access` decides which callers are admitted. Unchecked, a mistake such as
    // `access: "nodes"` would admit all clients.
    if (!accessKinds.includes(access))
      return `${name} has access "${String(access)}", which is not valid; write callers: "anyone", "clients", "nodes", or a function that returns true to admit`
    if (!isCallers(callers))
      return `${name} has callers "${String(callers)}"; write "anyone", "clients", "nodes", or a function that returns true to admit`
    if (!repeatValues.includes(repeat))
      return `${name} has repeat "${repeat}", and may have one of ${repeatValues.join(", ")}`
    if (concurrency !== "cores" && !(concurrency > 0))
      return `${name} has concurrency ${concurrency}, so that none of its calls would start; write a number from 1, or "cores"`
  }
  return undefined
}

const reportSizeIssue = (custom: Services, builtIn: Services): string | undefined => {
  const services = [...custom.values(), ...builtIn.values()].map((service) => ({
    name: service._tag,
    fingerprint: Fingerprint.of(service as Service.Any),
    // The longest value of `Repeat`, so that the estimate is not too low.
    repeat: "keyed",
    // A report that would be too large sets the mean handler times to 0.
    meanMs: 0
  }))
  const bytes = reservedBytes + new TextEncoder().encode(JSON.stringify(services)).length
  return bytes > reportMaxBytes
    ? `these ${custom.size} services are more than one node can report; merge some of them, or let other nodes offer them`
    : undefined
}

/** Node names are limited to characters that need no escaping. */
const NodeName = Schema.String.check(
  Schema.makeFilter(
    (name) =>
      Schema.is(NodeId)(name) ||
      `a name of 1 to 128 letters, digits and . _ : @ [ ] - as in "node-a"; the default is the node's address`
  )
)

const OptionalCallers = Schema.Unknown.check(
  Schema.makeFilter(
    (callers) => isCallers(callers) || `write "anyone", "clients", "nodes", or a function`
  )
).pipe(Schema.optional)

const OptionalDatabase = Schema.Unknown.check(
  Schema.makeFilter(
    (given) =>
      given === undefined ||
      given === "nodes" ||
      typeof given === "function" ||
      `write "nodes", or name who may use all documents: (caller) => caller._tag === "Client" && caller.name === "web"`
  )
).pipe(Schema.optional)

const OptionalLimit = Schema.optional(Schema.Int.check(Schema.isGreaterThan(0)))

/**
 * The options whose invalid values would otherwise crash the node later, with an unhelpful error. Where
 * `null` is allowed, it selects the default.
 */
const CheckedOptions = Schema.Struct({
  cluster: Schema.optional(Schema.NullOr(ClusterId)),
  capacity: Schema.optional(Schema.NullOr(UpdateInfo.fields.capacity)),
  data: Schema.optional(Schema.NonEmptyString),
  name: Schema.optional(Schema.NullOr(NodeName)),
  language: Schema.optional(
    Schema.Int.check(
      Schema.makeFilter(
        (language) =>
          (language >= Language.floor && language <= Language.latest) ||
          `this release writes language ${Language.floor}, and cannot be pinned to ${language}; remove the option`
      )
    )
  ),
  databaseLimits: Schema.optional(
    Schema.Struct({
      maxBytes: OptionalLimit,
      maxDocuments: OptionalLimit,
      maxResultBytes: OptionalLimit,
      changesMax: OptionalLimit,
      maxScanned: OptionalLimit
    })
  ),
  database: OptionalDatabase,
  backup: OptionalCallers,
  restore: Schema.optional(Schema.NonEmptyString),
  // These three are declared only for the filter below.
  voter: Schema.optional(Schema.Unknown),
  log: Schema.optional(Schema.Unknown),
  engine: Schema.optional(Schema.Unknown)
}).check(
  Schema.makeFilter((options) => {
    if (options.voter === false && options.restore !== undefined)
      return "a node with voter: false starts no cloud, so it cannot restore a backup; give restore (DISTRI_RESTORE) only to the other nodes"
    if (options.engine === undefined) return true
    if (!Layer.isLayer(options.engine))
      return "engine must be a layer, such as JetStreamLog.layer({ servers })"
    const conflict = (["data", "restore", "log"] as const).find((key) => options[key] !== undefined)
    const variable = conflict === "log" ? "" : ` (or unset DISTRI_${conflict?.toUpperCase()})`
    return (
      conflict === undefined ||
      `${conflict} is for the embedded log, which engine replaces; leave it out${variable}, and move existing data with "distri engine copy"`
    )
  })
)
const decodeOptions = Schema.decodeUnknownResult(CheckedOptions)

/** Returns a message if the options are invalid, otherwise `undefined`. */
export const optionsIssue = (options: unknown): string | undefined => {
  if (options === undefined)
    return `a node has to know where to listen: CloudNode.layer(services, { listen: "127.0.0.1:7400" })`
  const issue = findInNodeOptions(options) ?? storageIssue(Object(options))
  if (issue !== undefined) return issue
  const { engine, [engineOfVariable]: selected } = Object(options)
  if (selected !== undefined && selected !== engine)
    return "DISTRI_ENGINE and the option engine both select an engine; remove one of the two"
  const given = { ...options, backup: backupCallers(Object(options)) }
  const result = decodeOptions(given)
  return Result.isFailure(result)
    ? `a node cannot run with these options: ${result.failure.message}`
    : undefined
}

/** Throws if a compute-only node has no way to find its cloud. */
export const requireSeeds = (
  { engine, voter }: { readonly engine?: unknown; readonly voter?: boolean | undefined },
  otherSeeds: ReadonlyArray<string>
): void => {
  if (voter === false && engine === undefined && otherSeeds.length === 0)
    throw new Error(
      "a node with voter: false starts no cloud, so it needs the address of another node; add one to seeds (DISTRI_NODES)"
    )
}

/** Parses the option `advertise`, if it is set. */
export const parseAdvertised = (
  text: string | null | undefined
): Result.Result<Address.Address | undefined, Address.InvalidAddress> =>
  text === undefined || text === null
    ? Result.succeed(undefined)
    : Result.filterOrFail(
        Address.parse(text),
        (address) => Address.parts(address).port > 0,
        () => new Address.InvalidAddress({ text, issue: "port 0 cannot be dialled" })
      )

/** The names of a node's options (OP1). `validation.ts` checks the values that are listed as `true`. */
export const findInNodeOptions = Options.issueFinder<CloudNodeOptions>(
  "CloudNode.layer",
  {
    listen: true,
    advertise: true,
    name: true,
    seeds: true,
    cluster: true,
    data: true,
    restore: true,
    abandon: Options.text,
    confirmExpiry: Options.text,
    engine: true,
    log: {
      retainedMaxBytes: Options.positive,
      segmentBytes: Options.positive,
      tick: Options.duration,
      // A negative `promotableEntries` keeps learners from being promoted.
      membership: {
        ...Options.each(VoterPolicy.defaultLimits, Options.nonNegative),
        promotableEntries: Options.number
      },
      raft: true
    },
    voter: Options.boolean,
    leaveOnStop: Options.boolean,
    capacity: true,
    collections: true,
    migrateAfter: (value) =>
      value === false ||
      Options.duration(value) === true ||
      `a duration such as "1 hour", or false`,
    drainTimeout: true,
    database: true,
    backup: true,
    storage: true,
    databaseLimits: {
      maxBytes: true,
      maxDocuments: true,
      maxResultBytes: true,
      changesMax: true,
      maxScanned: true
    },
    language: true,
    limits: Options.each(Admission.defaultLimits, Options.nonNegative)
  },
  {
    synonyms: {
      ...Options.keySynonyms,
      address: "listen",
      port: "listen",
      nodes: "seeds",
      peers: "seeds",
      join: "seeds",
      cloud: "cluster",
      clusterName: "cluster",
      nodeName: "name",
      dataDir: "data",
      dataDirectory: "data",
      dataFolder: "data",
      dataPath: "data",
      directory: "data",
      folder: "data",
      dbLimits: "databaseLimits",
      closed: "remove it, because a node with users always denies by default",
      computeOnly: "write voter: false",
      migrate: "migrateAfter",
      shutdownTimeout: "drainTimeout",
      callers: "give callers to each service, and database and backup to the node",
      middleware: "give it to a service, or to the group: Services.middleware(Audit)"
    }
  }
)
