/** Runs MinIO, a server with the protocol of S3, on loopback. */
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import { existsSync, mkdirSync } from "node:fs"
import { delimiter } from "node:path"
import { newFolder } from "./newFolder.ts"
import { freePort } from "./ports.ts"
import { startCommand } from "./ProgramProcess.ts"

const { PATH = "" } = process.env

export const missingMinio = PATH.split(delimiter).some((each) => existsSync(`${each}/minio`))
  ? undefined
  : "needs minio on the PATH: micromamba create -p DIR -c conda-forge minio-server"

export const credentials = { accessKeyId: "distri", secretAccessKey: "only-for-tests" }

/** Prepares `folder`. */
export const minioCommand = (folder: string, address: string) => {
  mkdirSync(`${folder}/data/test`, { recursive: true })
  const env = {
    PATH,
    HOME: folder,
    MINIO_ROOT_USER: credentials.accessKeyId,
    MINIO_ROOT_PASSWORD: credentials.secretAccessKey,
    MINIO_UPDATE: "off",
    MINIO_CALLHOME_ENABLE: "off",
    MINIO_BROWSER: "off"
  }
  const args = ["server", "--quiet", "--address", address, `${folder}/data`]
  return { args, env }
}

/** It has the empty bucket `test`. `options` are for `S3.layer`, and `env` is for a process. */
export const startMinio = Effect.gen(function* () {
  const folder = yield* newFolder
  const address = `127.0.0.1:${yield* Effect.promise(freePort)}`
  const endpoint = `http://${address}`
  const { args, env } = minioCommand(folder, address)
  const ready = Effect.tryPromise(() => fetch(`${endpoint}/minio/health/cluster`)).pipe(
    Effect.filterOrFail(({ ok }) => ok),
    Effect.retry({ schedule: Schedule.spaced(100), times: 600 }),
    Effect.orDie
  )
  const start = Effect.tap(startCommand("minio", args, { env }), ready)
  let server = yield* start
  return {
    options: { bucket: "test", endpoint, region: "us-east-1", credentials },
    env: {
      DISTRI_STORAGE: "s3://test/cloud",
      AWS_ENDPOINT_URL_S3: endpoint,
      AWS_REGION: "us-east-1",
      AWS_PROFILE: "",
      AWS_ACCESS_KEY_ID: credentials.accessKeyId,
      AWS_SECRET_ACCESS_KEY: credentials.secretAccessKey,
      AWS_EC2_METADATA_DISABLED: "true"
    },
    kill: Effect.promise(() => server.stop()),
    restart: Effect.map(start, (next) => void (server = next))
  }
})
