/** Keeps files and backups in a bucket of Amazon S3, or of a server with its protocol. Needs `@aws-sdk/client-s3`. */
import { S3 } from "@aws-sdk/client-s3"
import type * as Layer from "effect/Layer"
import type { Storage } from "@distri/database/protocol/storage/Storage"
import * as Bucket from "./s3/bucket.ts"
import type { S3Options } from "./s3/S3Options.ts"

export { type S3Options } from "./s3/S3Options.ts"

/** Building it sends no request. @category layers */
export const layer = (options: S3Options): Layer.Layer<Storage> => Bucket.layer(S3, options)
