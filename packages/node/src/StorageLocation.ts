/** Opens the storage that `DISTRI_STORAGE` or a command names: a folder, or `s3://BUCKET/PREFIX`. */
import type { Storage } from "@distri/database/protocol/storage/Storage"
import * as Effect from "effect/Effect"
import type * as Layer from "effect/Layer"
import * as FolderStorage from "./FolderStorage.ts"
import * as Bucket from "./s3/bucket.ts"

/** In a variable, so that a bundler does not look for this optional package. */
const awsClient = ["@aws-sdk", "client-s3"].join("/")

/** Fails with the cause and the cure. */
export const open = Effect.fnUntraced(function* (
  location: string
): Effect.fn.Return<Layer.Layer<Storage>, string> {
  if (!/^(\w{2,}:|$)/.test(location)) return FolderStorage.layer(location)
  const [, bucket, prefix] = /^s3:\/\/([\w.-]+)(?:\/(.*))?$/.exec(location) ?? []
  if (bucket === undefined)
    return yield* Effect.fail(
      "write a folder, or s3://BUCKET/PREFIX; the server and its keys go into AWS_ENDPOINT_URL, AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"
    )
  const { S3 } = yield* Effect.tryPromise({
    try: () => import(/* @vite-ignore */ /* webpackIgnore: true */ awsClient),
    catch: () => `a bucket needs a package; run "npm install ${awsClient}"`
  })
  return yield* Effect.try({
    try: () => Bucket.layer(S3, { bucket, prefix }),
    catch: (error) => (error as Error).message
  })
})
