/** Checks the options of a client and of its calls (OP1). */
import * as Options from "../../Options.ts"
import { isClientName } from "../../transport/Proof.ts"
import type { CallOptions, Client, SendOptions } from "../Client.ts"

export const checkLayerOptions = Options.checker<Parameters<typeof Client.layer>[0]>(
  "Client.layer",
  {
    seeds: true,
    cluster: Options.text,
    warm: Options.nonNegative,
    timeCalls: Options.boolean,
    operator: Options.boolean,
    name: (value) =>
      (typeof value === "string" && isClientName(value)) ||
      `the name of a client key, such as "web"`,
    placement: true
  },
  { synonyms: { ...Options.keySynonyms, nodes: "seeds", cloud: "cluster", clusterName: "cluster" } }
)

const calling: Options.Table<CallOptions> = {
  timeout: true,
  idempotencyKey: Options.text,
  node: true
}
const synonyms = {
  key: "idempotencyKey",
  deadline: "timeout",
  headers: "set them with RpcClient.withHeaders"
}

export const checkCallOptions = Options.checker("a call", calling, {
  synonyms: {
    ...synonyms,
    user: "a typed call takes its user from the context: pipe it to Me.as(user)"
  }
})

export const checkSendOptions = Options.checker<SendOptions>(
  "a call by name",
  { ...calling, user: true },
  {
    synonyms: {
      ...synonyms,
      params: "pass parameters to sendDataWithParams, or as the option params of streamData"
    }
  }
)
