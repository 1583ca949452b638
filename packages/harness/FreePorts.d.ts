/** The ports of `ports.ts` as addresses. */
import { Address } from "@distri/rpc/transport/Address";
import * as Effect from "effect/Effect";
/** `count` different addresses that were free a moment ago. */
export declare const find: (count: number) => Effect.Effect<ReadonlyArray<Address>>;
//# sourceMappingURL=FreePorts.d.ts.map