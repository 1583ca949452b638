/**
 * Tells the operator if a bucket with versions keeps every deleted file and backup for ever (FI12).
 *
 * Distri deletes no version: they are there to survive a mistake of its own, and Object Lock would refuse it.
 */
import type { DeleteObjectOutput, LifecycleRule } from "@aws-sdk/client-s3"
import * as Effect from "effect/Effect"
import type { Requests } from "./requests.ts"

/** Returns a function for the reply to each delete. It asks for the rules once. `root` is the prefix of all keys. */
export const makeCheck = ({ client, wait }: Requests, Bucket: string, root: string) => {
  let isChecked = false
  const warning = `the bucket ${Bucket} has versions, so deleted files and backups stay there, at their cost; give it a lifecycle rule that expires noncurrent versions (NoncurrentVersionExpiration), and allow s3:GetLifecycleConfiguration, so that this node sees it`
  return Effect.fnUntraced(function* ({ DeleteMarker, VersionId }: DeleteObjectOutput) {
    // While versioning is suspended, the marker replaces the object.
    if (isChecked || !DeleteMarker || VersionId === "null") return
    isChecked = true
    const rules = yield* wait((abort) =>
      client.getBucketLifecycleConfiguration({ Bucket }, abort)
    ).pipe(
      Effect.map(({ Rules = [] }) => Rules),
      Effect.orElseSucceed(() => [])
    )
    const isCovered = (folder: string) => rules.some((rule) => expires(rule, root + folder))
    if (!isCovered("files/") || !isCovered("backups/")) yield* Effect.logWarning(warning)
  })
}

const expires = (
  { Filter, NoncurrentVersionExpiration, Prefix, Status }: LifecycleRule,
  folder: string
) =>
  Status === "Enabled" &&
  NoncurrentVersionExpiration !== undefined &&
  // No object of Distri has a tag.
  Filter?.Tag === undefined &&
  !Filter?.And?.Tags?.length &&
  folder.startsWith(Filter?.Prefix ?? Filter?.And?.Prefix ?? Prefix ?? "")
