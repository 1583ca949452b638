/** The names of a node's options (OP1). `validation.ts` checks the values that are listed as `true`. */
import * as VoterPolicy from "@distri/log/pure/VoterPolicy"
import * as Options from "@distri/rpc/base/Options"
import * as Admission from "@distri/rpc/admission/pure/AdmissionState"
import type { CloudNodeOptions } from "./CloudNodeOptions.ts"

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
