/** Says where the nodes of each cloud keep their database. */
import type { CloudNodeOptions } from "distri"
import { PostgresEngine } from "distri/postgres"
import * as path from "node:path"

export const nodeNames = ["a", "b", "c"]
export const schema = "desk"

export const threeNodes = (folder: string, addresses: ReadonlyArray<string>) =>
  nodeNames.map((name, index): CloudNodeOptions => ({
    name,
    listen: addresses[index]!,
    seeds: addresses.toSpliced(index, 1),
    data: path.join(folder, name),
    // A node allocates whole segments, so small ones keep the unpacked archive small.
    log: { segmentBytes: 2 * 1024 * 1024 }
  }))

export const onPostgres = (url: string): CloudNodeOptions<unknown> => ({
  name: "a",
  listen: "127.0.0.1:0",
  engine: PostgresEngine.layer({ url, schema })
})
