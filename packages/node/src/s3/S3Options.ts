/** The options of `S3.layer`. */
import type * as Duration from "effect/Duration"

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
