/** Runs a container of a pod as a process, with the command, environment, volumes, user and capabilities of its spec. */
import { chmodSync, chownSync, existsSync, mkdirSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { Json } from './control-plane'
import { eventually } from './eventually'
import type { LabProcess } from './host'
import { checkout, type Lab } from './lab'
import type { LabPod } from './pods'

type Mount = { readonly source: string; readonly target: string; readonly readOnly?: boolean }

export type ContainerOptions = {
  /** Replaces Portolan's image. Each prefix is a directory with `bin`, and is mounted at its own path. */
  readonly image?: { readonly prefixes: readonly string[]; readonly nameserver: string }
}

const defaultUser = 65_532
const containerfile = readFileSync(join(checkout, 'Containerfile'), 'utf8')
const entrypoint: string[] = JSON.parse(/^ENTRYPOINT (.+)$/m.exec(containerfile)?.[1] ?? '')
/** The files that the image keeps of the checkout. */
export const imageFiles = (/ mv (.+) \/app\/$/m.exec(containerfile)?.[1] ?? '').split(' ')

export async function startContainer(
  lab: Lab,
  pod: LabPod,
  container: Json,
  { image }: ContainerOptions = {},
): Promise<LabProcess> {
  const env = await resolveEnv(lab, pod, container)
  // The pinned programs come first, because the machine can have other versions of them.
  for (const prefix of (image?.prefixes ?? []).toReversed()) env.PATH = `${join(prefix, 'bin')}:${env.PATH}`
  const command = [...(container.command ?? entrypoint), ...(container.args ?? [])].map((word: string) =>
    word.replace(/\$\((\w+)\)/g, (whole, name) => env[name] ?? whole),
  )
  const root = mkdtempSync(join(lab.directory, 'rootfs-'))
  chmodSync(root, 0o755)
  mkdirSync(join(root, 'etc'))
  writeFileSync(join(root, 'etc/hosts'), image ? '127.0.0.1 localhost\n' : await printHosts(lab))
  const mounts = [...systemMounts(), ...(image ? programMounts(image, root, pod) : portolanMounts())]
  for (const { name, mountPath, readOnly } of container.volumeMounts ?? []) {
    const volume = pod.object.spec.volumes.find((one: Json) => one.name === name)
    mounts.push({ source: await prepareVolume(lab, pod, volume), target: mountPath, readOnly })
  }
  const {
    runAsUser = defaultUser,
    runAsGroup = defaultUser,
    capabilities = {},
    readOnlyRootFilesystem,
  } = container.securityContext ?? {}
  const bounding = ['-all', ...(capabilities.add ?? []).map((name: string) => `+${name.toLowerCase()}`)]
  // A PID namespace ends the children of a shell with it. Portolan has none, so that it gets the caller's signals.
  const namespaces = image ? ['--mount', '--pid', '--kill-child'] : ['--mount']
  return pod.spawn([
    ...['unshare', ...namespaces, 'sh', '-ec', mountScript(root, mounts, readOnlyRootFilesystem), 'container'],
    ...['chroot', root, 'setpriv', `--reuid=${runAsUser}`, `--regid=${runAsGroup}`, '--clear-groups'],
    ...['--no-new-privs', '--inh-caps=-all', `--bounding-set=${bounding}`, '--pdeathsig=KILL'],
    ...['env', '-i', ...Object.entries(env).map(([name, value]) => `${name}=${value}`), ...command],
  ])
}

/** The host's system directories stand in for the base image. */
function systemMounts(): Mount[] {
  const system = ['/usr', '/bin', '/sbin', '/lib', '/lib64', '/sys'].filter((path) => existsSync(path))
  return [
    ...system.map((path) => ({ source: path, target: path, readOnly: true })),
    ...['/proc', '/dev/null', '/dev/urandom'].map((path) => ({ source: path, target: path })),
    { source: '/proc/sys', target: '/proc/sys', readOnly: true },
  ]
}

function portolanMounts(): Mount[] {
  return [
    { source: dirname(dirname(process.execPath)), target: '/opt/node', readOnly: true },
    ...imageFiles.map((name) => ({ source: join(checkout, name), target: `/app/${name}`, readOnly: true })),
  ]
}

/** Also gives the root directory a resolv.conf, a passwd and /tmp. */
function programMounts(image: NonNullable<ContainerOptions['image']>, root: string, { namespace }: LabPod): Mount[] {
  const search = `${namespace}.svc.cluster.local svc.cluster.local cluster.local`
  writeFileSync(join(root, 'etc/resolv.conf'), `nameserver ${image.nameserver}\nsearch ${search}\noptions ndots:5\n`)
  // PostgreSQL refuses a user without a name.
  writeFileSync(join(root, 'etc/passwd'), `nonroot:x:${defaultUser}:${defaultUser}::/tmp:/bin/sh\n`)
  mkdirSync(join(root, 'tmp'))
  chmodSync(join(root, 'tmp'), 0o1777)
  return image.prefixes.map((prefix) => ({ source: prefix, target: prefix, readOnly: true }))
}

function mountScript(root: string, mounts: readonly Mount[], isReadOnly: boolean): string {
  const quote = (text: string): string => `'${text.replaceAll("'", String.raw`'\''`)}'`
  return [
    'bind() { if [ -d "$1" ]; then mkdir -p "$2"; else install -D /dev/null "$2"; fi; mount -n --bind -o "$3" "$1" "$2"; }',
    ...[{ source: root, target: '/' }, ...mounts].map(
      ({ source, target, readOnly }: Mount) =>
        `bind ${quote(source)} ${quote(join(root, target))} ${readOnly ? 'ro' : 'rw'}`,
    ),
    ...(isReadOnly ? [`mount -n -o remount,bind,ro ${quote(root)}`] : []),
    'exec "$@"',
  ].join('\n')
}

async function resolveEnv(lab: Lab, pod: LabPod, container: Json): Promise<Record<string, string>> {
  const env: Record<string, string> = {
    PATH: '/opt/node/bin:/usr/sbin:/usr/bin:/sbin:/bin',
    KUBERNETES_SERVICE_HOST: '10.96.0.1',
    KUBERNETES_SERVICE_PORT: '443',
  }
  for (const { name, value, valueFrom: { fieldRef, secretKeyRef } = {} as Json } of container.env ?? []) {
    if (secretKeyRef) env[name] = await readSecret(lab, pod.namespace, secretKeyRef.name, secretKeyRef.key)
    else env[name] = value ?? fieldRef.fieldPath.split('.').reduce((at: Json, key: string) => at[key], pod.object)
  }
  return env
}

export async function readSecret(lab: Lab, namespace: string, name: string, key: string): Promise<string> {
  const { data } = await lab.api('GET', `/api/v1/namespaces/${namespace}/secrets/${name}`)
  return Buffer.from(data[key], 'base64').toString()
}

/** Most labs have no cluster DNS, so Portolan's Service names come from /etc/hosts. */
async function printHosts(lab: Lab): Promise<string> {
  const { items } = await lab.api('GET', '/api/v1/services')
  return items
    .map(({ spec, metadata }: Json) => `${spec.clusterIP} ${metadata.name}.${metadata.namespace}.svc\n`)
    .join('')
}

async function prepareVolume(lab: Lab, pod: LabPod, volume: Json): Promise<string> {
  if (volume.hostPath) return lab.hostPath(pod.node.name, volume.hostPath.path)
  const { namespace, name, uid, object } = pod
  const path = join(lab.directory, 'volumes', volume.persistentVolumeClaim?.claimName ?? `${uid}-${volume.name}`)
  mkdirSync(path, { recursive: true })
  chownSync(path, 0, object.spec.securityContext?.fsGroup ?? 0)
  chmodSync(path, volume.emptyDir ? 0o777 : 0o2775)
  if (volume.configMap) {
    const { data } = await lab.api('GET', `/api/v1/namespaces/${namespace}/configmaps/${volume.configMap.name}`)
    for (const [file, text] of Object.entries<string>(data)) writeFileSync(join(path, file), text)
  }
  if (volume.secret) {
    const { data } = await lab.api('GET', `/api/v1/namespaces/${namespace}/secrets/${volume.secret.secretName}`)
    for (const [file, text] of Object.entries<string>(data)) writeFileSync(join(path, file), text, 'base64')
  }
  if (!volume.projected) return path
  const account = `/api/v1/namespaces/${namespace}/serviceaccounts/${object.spec.serviceAccountName}`
  const spec = { expirationSeconds: 7 * 86_400, boundObjectRef: { apiVersion: 'v1', kind: 'Pod', name, uid } }
  const { status } = await lab.api('POST', `${account}/token`, { spec })
  writeFileSync(join(path, 'token'), status.token)
  writeFileSync(join(path, 'namespace'), namespace)
  writeFileSync(join(path, 'ca.crt'), readFileSync(lab.caFile))
  return path
}

/** Runs the container's probes from its node, as the kubelet does, until each has passed. */
export async function waitForProbes(pod: LabPod, container: Json, running: LabProcess): Promise<void> {
  const hasExited = (): boolean => (running.child.exitCode ?? running.child.signalCode) !== null
  const probes = [container.startupProbe, container.livenessProbe, container.readinessProbe]
  for (const { httpGet, tcpSocket } of probes.filter((probe) => probe !== undefined)) {
    const { port } = httpGet ?? tcpSocket
    const containerPort = container.ports?.find(({ name }: Json) => name === port)?.containerPort ?? port
    const connect = `exec 3<>/dev/tcp/${pod.ip}/${containerPort}`
    const request = `printf 'GET ${httpGet?.path} HTTP/1.0\\r\\nHost: ${pod.ip}\\r\\n\\r\\n' >&3; head -1 <&3 | grep ' 200 '`
    const overTls = `curl -fsSk https://${pod.ip}:${containerPort}${httpGet?.path}`
    const script = httpGet?.scheme === 'HTTPS' ? overTls : httpGet ? `${connect}; ${request}` : connect
    const probe = ['timeout', '10', 'bash', '-ec', script]
    await eventually('a probe', async () => hasExited() || (await pod.node.run(probe)), 120_000).catch((cause) => {
      throw new Error(`${pod.name} is not ready:\n${running.output()}`, { cause })
    })
  }
  if (hasExited()) throw new Error(`${pod.name} exited:\n${running.output()}`)
}
