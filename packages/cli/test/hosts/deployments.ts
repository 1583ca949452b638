/** Reads how docs/operating/deploying.md and the template's files set up each of three machines. */
import { assert } from "@effect/vitest"
import * as fs from "node:fs"
import * as path from "node:path"
import { parse, parseAllDocuments } from "yaml"

export type Variables = Readonly<Record<string, string>>

export interface Machine {
  /** Its name in DNS, if it has one. */
  readonly name?: string
  readonly variables: Variables
  /** The name of the volume at each path. Machines share those of one name. */
  readonly volumes?: Variables
}

/** Takes the variables of `.env`. */
export type Deployment = (dotEnv: Variables) => ReadonlyArray<Machine>

const read = (file: string) =>
  fs.readFileSync(path.join(import.meta.dirname, "../../../..", file), "utf8")

export const page = read("docs/operating/deploying.md")

/** The files of the page, by their names. */
export const files = Object.fromEntries(
  Array.from(page.matchAll(/```\w+\n(?:#|\/\/) (\S+\.\w+)\n([^]*?)```/g), ([, name, text]) => [
    path.basename(name!),
    text!
  ])
)

export const variablesIn = (text: string): Variables =>
  Object.fromEntries(
    Array.from(text.matchAll(/\b([A-Z]+_[A-Z_]+)=(\S+)/g), ([, name, value]) => [name, value])
  )

const threeOf = (variables: Variables) => [{ variables }, { variables }, { variables }]

export const threeMachines: Deployment = (dotEnv) => {
  const [, line = ""] = /^export \$\(cat \.env\)\n(.*) npm start$/m.exec(page) ?? []
  return threeOf({ ...dotEnv, ...variablesIn(line) })
}

export const systemd: Deployment = (dotEnv) => {
  const unit = files["shop.service"]!
  assert.include(unit, "EnvironmentFile=/etc/shop/.env")
  const expanded = unit.replace("${CREDENTIALS_DIRECTORY}", "/run").replace("%S", "/state")
  return threeOf({ ...variablesIn(expanded), ...dotEnv })
}

interface ComposeService {
  readonly hostname: string
  readonly env_file?: string
  readonly environment: Variables
  readonly volumes: ReadonlyArray<string>
}

export const compose: Deployment = (dotEnv) => {
  // `${NAME:-default}`, and `${NAME:?error}` for one that must be set.
  const text = read("packages/create-distri/files/compose.yaml").replaceAll(
    /\$\{(\w+):([-?])(.*)\}/g,
    (_, name, kind, rest) =>
      JSON.stringify(dotEnv[name] || (kind === "-" ? rest : assert.fail(`${name}: ${rest}`)))
  )
  const { services, volumes: declared } = parse(text, { merge: true })
  return Object.values<ComposeService>(services).map((service) => {
    const mounts = service.volumes.map((mount) => mount.split(":").toReversed())
    const volumes = Object.fromEntries(mounts)
    assert.containsAllKeys(declared, Object.values(volumes))
    const variables = { ...(service.env_file === ".env" && dotEnv), ...service.environment }
    return { name: service.hostname, variables, volumes }
  })
}

interface PodVariable {
  readonly name: string
  readonly value?: string
  readonly valueFrom?: { readonly secretKeyRef?: { readonly name: string; readonly key: string } }
}

export const kubernetes: Deployment = (dotEnv) => {
  const documents = parseAllDocuments(read("packages/create-distri/files/kubernetes.yaml"))
  const { spec } = documents.map((one) => one.toJS()).find(({ kind }) => kind === "StatefulSet")
  const [{ env, envFrom = [] }] = spec.template.spec.containers
  const secret = (name: string) => {
    assert.include(page, `kubectl create secret generic ${name} --from-env-file=.env`)
    return dotEnv
  }
  return Array.from({ length: spec.replicas }, (_, at) => {
    const pod = `distri-${at}`
    const variables: Record<string, string> = {}
    for (const { secretRef } of envFrom) Object.assign(variables, secret(secretRef.name))
    for (const { name, value, valueFrom } of env as ReadonlyArray<PodVariable>) {
      const from = valueFrom?.secretKeyRef
      if (from) variables[name] = secret(from.name)[from.key] ?? assert.fail(`no ${from.key}`)
      else if (value) variables[name] = value.replace("$(POD)", pod)
    }
    return { name: `${pod}.${spec.serviceName}`, variables }
  })
}
