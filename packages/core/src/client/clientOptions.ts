/** Checks the options of a client and of its calls (OP1). */
import * as Options from "@distri/rpc/base/Options"
import { isClientName } from "@distri/rpc/transport/Proof"
import type { ClientOptions } from "./protocol/ClientMembers.ts"

export const checkLayerOptions = Options.checker<ClientOptions>(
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
