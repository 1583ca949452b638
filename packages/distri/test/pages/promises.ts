import { connect } from "../../../promises/src/index.ts"
import * as Api from "./api.ts"

Object.assign(globalThis, { Api, connect })
