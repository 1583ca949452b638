import { copierOf } from "@distri/rpc/codec/values/copyDecoded"
import * as SchemaAST from "effect/SchemaAST"
import type * as Workflow from "effect/workflow/Workflow"

/** Copies a run's payload, to which its constructor has added the defaults of fields that are newer than the run (FN65). */
export const ownPayload = <A>({ payloadSchema }: Workflow.Any, payload: A): A =>
  copierOf(SchemaAST.toType(payloadSchema.ast))(payload) as A
