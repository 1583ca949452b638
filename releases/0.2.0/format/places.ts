/**
 * Says where the nodes of each cloud keep their database. The secret that seals outcomes comes from
 * the cloud key if there is one. So only the cloud in folders has a key, and both ways are kept.
 */
import type { CloudNodeOptions } from "distri"
import { PostgresEngine } from "distri/postgres"
import * as path from "node:path"
import { cloudKey } from "./app/secrets.ts"

export const nodeNames = ["a", "b", "c"]
export const schema = "desk"

const anyPort = "127.0.0.1:0"

/** Small, so that a few writes lead to a snapshot. */
const log = { segmentBytes: 1024 * 1024, retainedMaxBytes: 4 * 1024 * 1024 }

export const threeNodes = (folder: string, addresses: ReadonlyArray<string>) =>
  nodeNames.map((name, index): CloudNodeOptions => ({
    name,
    listen: addresses[index]!,
    seeds: addresses.toSpliced(index, 1),
    data: path.join(folder, name),
    log
  }))

export const oneNode = (data: string): CloudNodeOptions => ({
  name: "restored",
  listen: anyPort,
  data,
  log
})

export const onPostgres = (url: string): CloudNodeOptions<unknown> => ({
  name: "a",
  listen: anyPort,
  // Without a cloud key, an operator needs access to the database to steer runs and jobs.
  database: "clients",
  engine: PostgresEngine.layer({ url, schema })
})

/** Each holds for the nodes, clients and child processes that start afterwards. */
export const useCloudKey = () => void (process.env["DISTRI_KEY"] = cloudKey)
export const useNoKey = () => void delete process.env["DISTRI_KEY"]
