/** Adds to a node the bytes of files. It comes after the part of `features/backup`, which opens the storage. */
import type { Callers } from "@distri/rpc/request/Access"
import { ReadFile } from "@distri/functions/files/ReadFile"
import * as Files from "@distri/functions/files/node"
import type { NodePart, NodeSetup } from "../node/NodePart.ts"
import { usesStorage } from "../backup/part.ts"
import type { StorageOptions } from "../backup/options.ts"

/** `options.database` also decides which gateways may read a file. */
export const part = (
  { collections, services }: NodeSetup,
  { backup, database }: StorageOptions & { readonly database?: Callers | undefined }
): NodePart =>
  usesStorage(services.values(), { backup, collections })
    ? { services: [ReadFile], provides: Files.layer(database) }
    : {}
