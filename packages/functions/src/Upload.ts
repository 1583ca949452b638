/**
 * A service that streams a file into the node's storage, and returns its `StoredFile`.
 *
 * ```ts
 * class AddPhoto extends Upload.make("AddPhoto", { user: Me, payload: Schema.Struct({ albumId: Schema.String }) }) {}
 *
 * const addPhoto = AddPhoto.toLayer(({ albumId }) => db(Albums).getOrFail(albumId))
 * ```
 *
 * A page may import this file, so it has only the definition. The node supplies the rest (`files/node.ts`).
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type * as Rpc from "effect/rpc/Rpc"
import type * as RpcMiddleware from "effect/rpc/RpcMiddleware"
import * as Schema from "effect/Schema"
import { StorageUnavailable, StoredFile } from "@distri/database/protocol/StoredFile"
import * as Checked from "@distri/rpc/base/Options"
import * as Parts from "@distri/rpc/codec/values/Parts"
import { deny } from "@distri/rpc/request/denial"
import { fileOf } from "@distri/rpc/service/files"
import * as Service from "@distri/rpc/service/Service"
import type * as User from "@distri/rpc/service/User"
import { FileHost } from "./FileHost.ts"
import {
  type Definition,
  type Options,
  Runner,
  type Steps,
  toHandler,
  type Admitting
} from "./definition.ts"
import * as Query from "./Query.ts"

/** @category models */
export interface Upload<
  Tag extends string,
  Fields extends Schema.Struct.Fields,
  Error extends Schema.Top,
  U = never,
  M extends RpcMiddleware.AnyService = never
> extends Rpc.Rpc<
  Tag,
  Schema.Struct<Fields & { readonly file: Schema.Codec<Service.StreamedFile> }>,
  typeof StoredFile,
  Schema.Union<readonly [Error, typeof StorageUnavailable]>,
  Service.Declared<M>
> {
  /** `guard` reads with `db`, before the first byte. A no such as `Option.none`, or an undeclared error, is `NotAuthorized`. */
  readonly toLayer: <
    G extends Effect.Effect<any, Error["Type"] | Query.DbReadError, any> = never,
    const A = unknown
  >(
    guard: ((
      payload: Schema.Struct<Fields>["Type"] & { readonly file: Pick<StoredFile, "name" | "type"> }
    ) => Steps<G, A>) &
      NoInfer<Admitting<A>>
  ) => Query.LayerOf<Tag, G, U>
}

const checkOptions = Checked.checker<{}>(
  "Upload.make",
  {
    payload: (value: unknown) => {
      const { ast, fields } = Object(value)
      const isPlain = ast?._tag === "Objects" && !ast.checks && fields && !("file" in fields)
      return isPlain || "a Schema.Struct without checks, of the fields beside file"
    },
    bytesMax: Checked.positive,
    error: true,
    user: true,
    http: true,
    limit: true,
    middleware: true,
    unknownFields: true,
    callers: true,
    concurrency: true
  },
  {
    synonyms: { maxBytes: "bytesMax", maxSize: "bytesMax", guard: "pass it to toLayer" }
  }
)

/**
 * Makes an upload. A call has the fields of `payload`, and `file`. The options are those of `Service.make`, and:
 *
 * - `bytesMax`: a larger file fails with `BodyTooLarge`. Default 10 MiB.
 * - `concurrency`: default 32 on each node, since each upload to a bucket buffers some parts.
 *
 * @category constructors
 */
export const make = <
  const Tag extends string,
  Fields extends Schema.Struct.Fields = {},
  Error extends Schema.Top = typeof Schema.Never,
  U extends User.Any = never,
  M extends RpcMiddleware.AnyService = never
>(
  tag: Tag,
  options: Omit<Options<Schema.Struct<Fields>, never, Error, U, M>, "success"> & {
    readonly bytesMax?: number
  } = {}
): Upload<Tag, Fields, Error, NoInfer<U>, NoInfer<M>> => {
  checkOptions(options)
  const { bytesMax = 10 * 1024 * 1024, concurrency = 32, error, payload, ...rest } = options
  const service = Service.make(tag, {
    ...(rest as {}),
    concurrency,
    payload: Schema.Struct({
      ...payload?.fields,
      file: fileOf(Schema.Uint8Array.annotate({ zeroCopy: true }), bytesMax)
    }),
    success: StoredFile,
    error: error ? Schema.Union([error, StorageUnavailable]) : StorageUnavailable
  })
  const serve = service.toLayer
  const toLayer = (guard: () => Effect.Effect<void>, second?: unknown) => {
    if (typeof guard !== "function" || second !== undefined)
      throw new TypeError(
        `toLayer of ${tag} takes only a guard; to admit all, write () => Effect.succeed(true)`
      )
    const guarded = Query.make(`${tag}/guard`, {
      payload: Parts.of(service).payload,
      error: service.errorSchema,
      user: rest.user as never
    })
    return Layer.merge(
      guarded.toLayer(toGuard(service, guard), () => Effect.void),
      serve(receive(guarded) as never)
    )
  }
  return Service.withMethods(service, () => ({ toLayer })) as never
}

/** The query judges what the guard returns. */
const toGuard = ({ _tag, errorSchema }: Service.Any, body: (payload: unknown) => unknown) => {
  const guard = toHandler(body, `the guard of ${_tag}`)
  const refusal = deny("its guard does not admit this upload")
  return (payload: unknown) =>
    Effect.catchEager(guard(payload), (error) =>
      Schema.is(errorSchema)(error) ? Effect.fail(error as never) : refusal
    )
}

const receive =
  (guarded: Service.Any) =>
  ({ file, ...fields }: { readonly file: Service.StreamedFile }) =>
    Effect.withFiber((fiber) => {
      const { user } = Service.optionsOf(guarded)
      const owner = user && Context.getOrUndefined(fiber.context, user)?.id
      const payload = { ...fields, file: { name: file.name, type: file.type } }
      return Effect.andThen(
        Runner.use(({ query }) => query({ service: guarded } as Definition, payload, fiber)),
        FileHost.use((host) => host.put(file, owner))
      )
    })
