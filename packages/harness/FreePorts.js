/** The ports of `ports.ts` as addresses. */
import { Address } from "@distri/rpc/transport/Address";
import * as Effect from "effect/Effect";
import { freePorts } from "./ports.js";
/** `count` different addresses that were free a moment ago. */
export const find = (count) => Effect.promise(async () => (await freePorts(count)).map((port) => Address.make(`127.0.0.1:${port}`)));
//# sourceMappingURL=FreePorts.js.map