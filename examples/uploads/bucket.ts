import { GetObjectCommand, S3Client } from "@aws-sdk/client-s3"
import { Upload } from "@aws-sdk/lib-storage"
import * as NodeSink from "@effect/platform-node/NodeSink"
import { Effect, Layer, Stream } from "effect"
import { PassThrough, type Readable } from "node:stream"
import { Storage } from "./Storage.ts"

/** Takes its credentials, region and endpoint from the variables `AWS_…`. */
const client = new S3Client({ forcePathStyle: true })

export const inBucket = (Bucket: string) =>
  Layer.succeed(Storage, {
    write: Effect.fn(function* (Key: string, bytes: Stream.Stream<Uint8Array>) {
      const Body = new PassThrough()
      const sink = NodeSink.fromWritable({ evaluate: () => Body, onError: String })
      const upload = new Upload({ client, params: { Bucket, Key, Body } })
      const both = [Stream.run(bytes, sink), Effect.promise(() => upload.done())] as const
      // A body that is destroyed before its end makes the SDK abort the upload.
      const destroy = Effect.sync(() => Body.destroy())
      yield* Effect.ensuring(Effect.all(both, { concurrency: 2 }), destroy)
    }, Effect.orDie),
    read: (Key) =>
      Effect.promise(() => client.send(new GetObjectCommand({ Bucket, Key }))).pipe(
        Effect.map(({ Body }) => Stream.fromAsyncIterable(Body as Readable, String)),
        Stream.unwrap,
        Stream.orDie
      )
  })
