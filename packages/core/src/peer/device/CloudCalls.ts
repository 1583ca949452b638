/** Gives the parts of a peer the client through which they call its cloud. */
import * as Context from "effect/Context"
import type { ClientMembers } from "../../client/protocol/ClientMembers.ts"

export class CloudCalls extends Context.Service<CloudCalls, Pick<ClientMembers, "call">>()(
  "@distri/core/peer/CloudCalls"
) {}
