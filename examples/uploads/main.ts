/** Keeps the pictures in the S3 bucket `BUCKET`, or else in the folder `FOLDER`. */
import { serve } from "distri/serve"
import { Layer } from "effect"
import { tmpdir } from "node:os"
import { app, gateway } from "./app.ts"
import { inBucket } from "./bucket.ts"
import { inFolder } from "./folder.ts"

const { BUCKET, FOLDER = `${tmpdir()}/pictures` } = process.env
const storage = BUCKET === undefined ? inFolder(FOLDER) : inBucket(BUCKET)

serve({ node: (options) => Layer.provide(app(options), storage), gateway })
