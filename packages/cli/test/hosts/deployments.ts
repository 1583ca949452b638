/** Reads how docs/operating/deploying.md and the template's files set up each machine. */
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

export const read = (file: string) =>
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

export const templateFile = (name: string) => read(`packages/create-distri/files/${name}`)

export const threeMachines: Deployment = (dotEnv) => {
  const [, lines = ""] = / < \.env\n([^`]*) npm start$/m.exec(page) ?? []
  return threeOf({ ...dotEnv, ...variablesIn(lines) })
}

export const singleSystemd: Deployment = (dotEnv) => {
  const unit = templateFile("app.service")
  assert.include(unit, "EnvironmentFile=/opt/my-app/.env")
  return [{ variables: { ...variablesIn(unit), ...dotEnv } }]
}

/** The unit on three machines, with the lines that docs/operating/single-machine.md adds to `.env`. */
export const systemd: Deployment = (dotEnv) => {
  const [, lines = ""] =
    /## Grow to three[^]*?```ini\n([^]*?)```/.exec(read("docs/operating/single-machine.md")) ?? []
  return ["a", "b", "c"].flatMap((name, at) => {
    const own = lines
      .replace("NAME=a", `NAME=${name}`)
      .replace("SELF=10.0.0.1", `SELF=10.0.0.${at + 1}`)
    return singleSystemd({ ...dotEnv, ...variablesIn(own) })
  })
}

const ofImage = { NODE_ENV: variablesIn(templateFile("Dockerfile"))["NODE_ENV"]! }

interface ComposeService {
  readonly hostname: string
  readonly environment: Variables
  readonly volumes: ReadonlyArray<string>
}

const composeFile = (file: string, dotEnv: Variables): ReadonlyArray<Machine> => {
  // `${NAME:-default}`, and `${NAME:?error}` for one that must be set.
  const text = templateFile(file).replaceAll(
    /\$\{(\w+):([-?])(.*)\}(.*)/g,
    (_, name, kind, rest, suffix) =>
      JSON.stringify(
        (dotEnv[name] || (kind === "-" ? rest : assert.fail(`${name}: ${rest}`))) + suffix
      )
  )
  const { services, volumes: declared } = parse(text, { merge: true })
  return Object.values<ComposeService>(services).map((service) => {
    assert.property(service, "mem_limit")
    assert.deepPropertyVal(service, "logging", { driver: "local" })
    assert.deepPropertyVal(service, "env_file", [{ path: ".env", format: "raw" }])
    const mounts = service.volumes.map((mount) => mount.split(":").toReversed())
    const volumes = Object.fromEntries(mounts)
    assert.containsAllKeys(declared, Object.values(volumes))
    const variables = { ...ofImage, ...dotEnv, ...service.environment }
    return { name: service.hostname, variables, volumes }
  })
}

export const compose: Deployment = (dotEnv) => composeFile("compose.yaml", dotEnv)

export const singleCompose: Deployment = (dotEnv) => composeFile("compose.single.yaml", dotEnv)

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
    const variables: Record<string, string> = { ...ofImage }
    for (const { secretRef } of envFrom) Object.assign(variables, secret(secretRef.name))
    for (const { name, value, valueFrom } of env as ReadonlyArray<PodVariable>) {
      const from = valueFrom?.secretKeyRef
      if (from) variables[name] = secret(from.name)[from.key] ?? assert.fail(`no ${from.key}`)
      else if (value) variables[name] = value.replace("$(POD)", pod)
    }
    return { name: `${pod}.${spec.serviceName}`, variables }
  })
}
