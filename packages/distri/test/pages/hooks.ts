import { DistriProvider, useConnection, useLive, useMutation } from "../../react.ts"
import * as Api from "./api.ts"

Object.assign(globalThis, { Api, DistriProvider, useConnection, useLive, useMutation })
