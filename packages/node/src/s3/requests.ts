/** Sends requests to a bucket. The AWS client repeats those that fail; this adds a timeout, and advice (SO3). */
import type { S3 } from "@aws-sdk/client-s3"
import * as Effect from "effect/Effect"
import { createHash } from "node:crypto"
import { millisOf } from "@distri/rpc/base/millisOf"
import { notFound, StorageError } from "@distri/database/protocol/storage/StorageError"
import type { S3Options } from "./S3Options.ts"

export type Requests = Effect.Success<ReturnType<typeof make>>

export interface Abort {
  readonly abortSignal: AbortSignal
}

export const make = Effect.fnUntraced(function* (Client: typeof S3, options: S3Options) {
  const client = yield* Effect.acquireRelease(
    Effect.sync(() => new Client(configOf(options))),
    (each) => Effect.sync(() => each.destroy())
  )
  const timeoutMs = millisOf(options.timeout ?? "10 seconds")
  const silence = errorOf(options.bucket, { message: "no answer in time" })
  /** One try. `weight` multiplies the timeout. */
  const wait = <A>(run: (abort: Abort) => Promise<A>, weight = 1) =>
    Effect.tryPromise({
      try: (abortSignal) => run({ abortSignal }),
      catch: (error) => errorOf(options.bucket, error)
    }).pipe(Effect.timeoutOrElse({ duration: timeoutMs * weight, orElse: () => silence }))
  const send: typeof wait = (run, weight) =>
    Effect.retry(wait(run, weight), { times: 1, while: (error) => error === silence })
  let needsDigest = false
  /** A bucket with Object Lock needs the MD5 of each body. That costs time, so only one that has asked gets it (SO3). */
  const sendBody = <A>(
    Body: Uint8Array,
    run: (body: { Body: Uint8Array; ContentMD5?: string }, abort: Abort) => Promise<A>
  ): Effect.Effect<A, StorageError> =>
    Effect.suspend(() => {
      const digest = needsDigest && { ContentMD5: createHash("md5").update(Body).digest("base64") }
      const sent = send((abort) => run({ Body, ...digest }, abort), 1 + Body.length / 2 ** 20)
      if (digest) return sent
      return Effect.catchIf(sent, asksForDigest, () => {
        needsDigest = true
        return sendBody(Body, run)
      })
    })
  return { client, send, sendBody, wait }
})

const asksForDigest = ({ issue }: StorageError) => /\(.*(Content-?MD5|checksum)/i.test(issue)

const configOf = ({ credentials, forcePathStyle, ...given }: S3Options) => {
  const { AWS_ENDPOINT_URL, AWS_ENDPOINT_URL_S3, AWS_REGION } = process.env
  const endpoint = given.endpoint || AWS_ENDPOINT_URL_S3 || AWS_ENDPOINT_URL
  const region = given.region || AWS_REGION || (endpoint && "us-east-1")
  // With the default of 50, slow downloads would block all other requests.
  const agent = { maxSockets: Infinity }
  return {
    ...(endpoint && { endpoint }),
    ...(region && { region }),
    ...(credentials && { credentials: { ...credentials } }),
    forcePathStyle: forcePathStyle ?? Boolean(endpoint),
    followRegionRedirects: true,
    requestHandler: { httpAgent: agent, httpsAgent: agent },
    // Many servers refuse the newer checksums. The signature has the hash of each body anyway.
    requestChecksumCalculation: "WHEN_REQUIRED",
    responseChecksumValidation: "WHEN_REQUIRED"
  } as const
}

const cures: ReadonlyArray<readonly [RegExp, string]> = [
  [/^NoSuchBucket/, "create it, or correct its name"],
  [
    /^(Credentials|InvalidAccessKeyId|SignatureDoesNotMatch|ExpiredToken)/,
    "check the credentials (AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY)"
  ],
  [
    /^(RetentionPolicyNotMet|ObjectLocked)|WORM protected|protected by object lock/i,
    "its retention forbids to replace or delete an object; use Object Lock on a bucket with versions, or lift the retention"
  ],
  [
    /^AccessDenied/,
    "allow s3:GetObject, PutObject, DeleteObject, ListBucket, AbortMultipartUpload and ListBucketMultipartUploads"
  ],
  [
    /^InvalidObjectState/,
    "the object is archived; restore it there, and let no lifecycle rule move objects to a storage class that needs a restore, such as Glacier"
  ],
  [/^RequestTimeTooSkewed/, "set the clock of this machine"],
  [/^PreconditionFailed/, "the object was replaced, so read it again"],
  [/^AuthorizationHeaderMalformed|Region is missing/, "set its region (AWS_REGION)"]
]

/** Turns the failure with this code of S3 into `undefined`. */
export const unless = <A>(code: string, request: Effect.Effect<A, StorageError>) =>
  Effect.catchIf(
    request,
    ({ issue }) => issue.includes(`(${code}:`),
    () => Effect.undefined
  )

const errorOf = (bucket: string, error: unknown) => {
  const { code, Key = "such object", message, name = "Error" } = Object(error)
  if (name === "NoSuchKey") return notFound(Key, `the bucket ${bucket}`)
  // A host that refuses at several addresses gives no message.
  const cause = `${name}: ${message || code}`.replace(/^Error: /, "")
  const cure = cures.find(([pattern]) => pattern.test(cause))?.[1]
  return new StorageError({
    reason: cure === undefined ? "Unavailable" : "Refused",
    issue: `the bucket ${bucket} cannot be used (${cause}); ${cure ?? "check its server, and the endpoint (AWS_ENDPOINT_URL)"}`
  })
}
