/** Keeps files and backups in a bucket of Amazon S3, or of a server with its protocol. Needs `@aws-sdk/client-s3`. */
import { S3 } from "@aws-sdk/client-s3"
import type { Storage } from "@distri/core/storage/Storage"
import type * as Duration from "effect/Duration"
import type * as Layer from "effect/Layer"
import * as Bucket from "./internal/s3/bucket.ts"

/** @category models */
export interface S3Options {
  /** The name of a bucket that exists. */
  readonly bucket: string
  /** A folder in the bucket, such as `production`. Each cloud needs its own. Default: none. */
  readonly prefix?: string | undefined
  /** The URL of a server other than Amazon's. Default: `AWS_ENDPOINT_URL`. */
  readonly endpoint?: string | undefined
  /** Default: `AWS_REGION`, or else with an endpoint `us-east-1`. */
  readonly region?: string | undefined
  /** Default: what the AWS client finds, such as `AWS_ACCESS_KEY_ID` and `AWS_SECRET_ACCESS_KEY`, or a role. */
  readonly credentials?:
    | { readonly accessKeyId: string; readonly secretAccessKey: string }
    | undefined
  /** Names the bucket in the path, and not in the host. Default: true with an endpoint. */
  readonly forcePathStyle?: boolean | undefined
  /** The wait for a reply, and as long again for each MiB that is sent. A request then gets a second try. Default 10 s. */
  readonly timeout?: Duration.Input | undefined
  /** An object has up to 10,000 parts, and a put holds three in memory. At least 5 MiB. Default 8 MiB. */
  readonly partBytes?: number | undefined
}

/** Building it sends no request. @category layers */
export const layer = (options: S3Options): Layer.Layer<Storage> => Bucket.layer(S3, options)
