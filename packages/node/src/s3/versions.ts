/**
 * Tells the operator if a bucket with versions keeps every deleted object, or its delete marker, for ever (FI12).
 *
 * Distri deletes no version: they are there to survive a mistake of its own, and Object Lock would refuse it.
 */
import type { DeleteObjectOutput, LifecycleRule } from "@aws-sdk/client-s3"
import * as Effect from "effect/Effect"
import type { Requests } from "./requests.ts"

/**
 * Returns a function for the reply to each delete. It reads the rules at the first delete, and at the first in the log
 * archive, which not every cloud has. `root` is the prefix of all keys.
 */
export const makeCheck = ({ client, wait }: Requests, Bucket: string, root: string) => {
  const checked = new Set<string>()
  let hasWarned = false
  return Effect.fnUntraced(function* (
    key: string,
    { DeleteMarker, VersionId }: DeleteObjectOutput
  ) {
    const isLog = key.startsWith("log/")
    const folders = isLog ? ["log/"] : ["files/", "backups/"]
    if (hasWarned || checked.has(folders[0]!) || !DeleteMarker) return
    checked.add(folders[0]!)
    const rules = yield* wait((abort) =>
      client.getBucketLifecycleConfiguration({ Bucket }, abort)
    ).pipe(
      Effect.map(({ Rules = [] }) => Rules),
      Effect.orElseSucceed(() => [])
    )
    const lacking = (expires: (rule: LifecycleRule) => unknown) =>
      folders
        .map((folder) => root + folder)
        .filter((folder) => !rules.some((rule) => covers(rule, folder) && expires(rule)))
        .join(" and ")
    // While versioning is suspended, the marker replaces the object.
    const versions = VersionId !== "null" && lacking((rule) => rule.NoncurrentVersionExpiration)
    // Only the log has so many markers that listings become slow.
    const markers = isLog && lacking((rule) => rule.Expiration?.ExpiredObjectDeleteMarker)
    if (!versions && !markers) return
    hasWarned = true
    const effect = versions
      ? `deleted objects stay in ${versions}, at their cost`
      : `delete markers pile up in ${markers}, and slow down continuous backup`
    yield* Effect.logWarning(
      `the bucket ${Bucket} has versions, so ${effect}; give the whole storage a lifecycle rule with NoncurrentVersionExpiration and ExpiredObjectDeleteMarker, and allow s3:GetLifecycleConfiguration, so that this node sees it`
    )
  })
}

const covers = ({ Filter, Prefix, Status }: LifecycleRule, folder: string) =>
  Status === "Enabled" &&
  // No object of Distri has a tag.
  Filter?.Tag === undefined &&
  !Filter?.And?.Tags?.length &&
  folder.startsWith(Filter?.Prefix ?? Filter?.And?.Prefix ?? Prefix ?? "")
