/**
 * The RPC services for language 2 of the log and later ones: conditional writes, update operators, writes by
 * filter and transactions. They are part of `DatabaseServices`.
 *
 * Each language has services of its own (`Execute`, `distri/Execute`, `distri/Execute/3`), because an older
 * node would drop the fields that it does not know, and run a conditional write unconditionally.
 *
 * By offering them, a node also reports the number of its language (`languageOfNode`). A field in the report
 * could not do that: older nodes forward the reports of others, and would drop it.
 */
import { memoize } from "effect/Function"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schema from "effect/Schema"
import { UserOperation } from "@distri/store/command/Command"
import * as Language from "@distri/store/command/Language"
import { WrittenV2 } from "@distri/store/command/Result"
import { ZeroCopyBytes } from "../../rpc/codec/CompactCodec.ts"
import * as Service from "../../rpc/Service.ts"
import type { UpdateInfo } from "../../rpc/UpdateInfo.ts"
import { WriteError } from "./DatabaseError.ts"
import * as JsonApi from "./internal/jsonApi.ts"
import { checkLanguage } from "./internal/language.ts"
import {
  languageOfPreview,
  PreviewReply,
  PreviewRequest,
  Reservation
} from "./internal/transaction/protocol.ts"
import { writeOptions } from "./internal/writeSchemas.ts"
import { packed } from "./Packed.ts"

/**
 * A request of a transaction mostly waits for other transactions to finish. The concurrency is high, so that
 * waiting requests do not block the transactions that they wait for.
 */
const transactionOptions = { ...writeOptions, repeat: "read", concurrency: 10_000 } as const

/** The name of a service in `language`. It keeps the type of `name`, as do the services of all languages. */
const nameIn = <Name extends string>(language: number, name: Name) =>
  (language === 2 ? name : `${name}/${language}`) as Name

/** The services that accept the operations of `language`, from 2 on, and none of a later one. */
const makeServices = (language: number) => ({
  Execute: Service.make(nameIn(language, "distri/Execute"), {
    ...writeOptions,
    payload: packed(
      Schema.Struct({ operation: UserOperation.check(checkLanguage(language, Language.of)) })
    ),
    success: packed(WrittenV2),
    bytes: { decode: JsonApi.decodeExecute, encode: JsonApi.encodeReply }
  }),
  // Needs no check, as a node refuses an encoded command that it does not fully understand.
  ExecuteAll: Service.make(nameIn(language, "distri/ExecuteAll"), {
    ...writeOptions,
    payload: Schema.Struct({
      commands: Schema.Array(ZeroCopyBytes).check(Schema.isMaxLength(32))
    }),
    success: packed(Schema.Array(Schema.Union([WrittenV2, WriteError])))
  }),
  Preview: Service.make(nameIn(language, "distri/Preview"), {
    ...transactionOptions,
    payload: packed(PreviewRequest.check(checkLanguage(language, languageOfPreview))),
    success: packed(PreviewReply),
    bytes: { decode: JsonApi.decodeAs(PreviewRequest), encode: JsonApi.encodeReply }
  })
})

const v2 = makeServices(2)

/** Like `Execute` (`DocumentServices.ts`), but also accepts language 2. @category protocols */
export class ExecuteV2 extends v2.Execute {}

/**
 * Like `ExecuteAll`, but also accepts language 2. Takes fewer commands, as each result may contain documents.
 *
 * @category protocols
 */
export class ExecuteAllV2 extends v2.ExecuteAll {}

/** Serves a read inside a transaction, or the dry run of one of its writes. @category protocols */
export class Preview extends v2.Preview {}

/** The services of each language from 2 on, in order. @category protocols */
export const servicesByLanguage: ReadonlyArray<typeof v2> = [
  { Execute: ExecuteV2, ExecuteAll: ExecuteAllV2, Preview },
  ...Array.from({ length: Language.latest - 2 }, (_, at) => makeServices(at + 3))
]

/** The services of `language`, which is at least 2. @category getters */
export const servicesOf = (language: number) => servicesByLanguage[language - 2]!

/** The `Preview` service that can carry the request. @category getters */
export const previewServiceFor = (request: PreviewRequest) =>
  servicesOf(languageOfPreview(request)).Preview

/** Queues a transaction that had a conflict, and replies when it may retry. @category protocols */
export class Reserve extends Service.make("distri/Reserve", {
  ...transactionOptions,
  payload: Reservation
}) {}

/** A function, because a bundler keeps a call with spread arguments, and only nodes use the group. */
const makeGroup = () =>
  RpcGroup.make(
    ...servicesByLanguage.flatMap((each) => [each.Execute, each.ExecuteAll, each.Preview]),
    Reserve
  )

/** @category protocols */
export class DatabaseServicesV2 extends /* @__PURE__ */ makeGroup() {}

/** The language that a node must support to offer the service, even a later release's. @category getters */
export const languageOfService = (name: string): number => {
  const match = /^distri\/(?:Execute|ExecuteAll|Preview|Reserve)(?:\/(\d+))?$/.exec(name)
  return match === null ? 1 : Number(match[1] ?? 2)
}

/** The highest language that the node that made this report supports. @category getters */
export const languageOfNode = memoize(({ services }: UpdateInfo): number =>
  Math.max(1, ...services.map(({ name }) => languageOfService(name)))
)

/** Whether the node that made this report supports language 2. @category predicates */
export const supportsV2 = (info: UpdateInfo): boolean => languageOfNode(info) >= 2

/** Says why a node supports no more than `language`. */
export const describeOutdated = (node: string, language = 1): string =>
  `${node} runs an earlier release or has \`language: ${language}\``
