/** The AWS client with its defaults, on a local server. */
import { S3 } from "@aws-sdk/client-s3"
import { Upload } from "@aws-sdk/lib-storage"
import { credentials } from "@distri/harness/minio"
import type { Readable } from "node:stream"

export const bucketAt = (endpoint: string) => {
  const client = new S3({ endpoint, credentials, region: "us-east-1", forcePathStyle: true })
  const object = { Bucket: "test", Key: "files/bare" }
  return {
    put: (Body: Readable) => new Upload({ client, params: { ...object, Body } }).done(),
    get: async () => (await client.getObject(object)).Body as Readable,
    clear: async () => {
      const { Contents = [] } = await client.listObjectsV2({ Bucket: "test", Prefix: "files/" })
      for (const { Key } of Contents) await client.deleteObject({ ...object, Key })
    }
  }
}
