/** Renders a Kustomize or Helm directory with the user's own kubectl or helm. Plugins stay off. */

import { createHash } from 'node:crypto'
import { mkdirSync, writeFileSync } from 'node:fs'
import { errorCodeOf, errorMessageOf, Failure } from '#base/failure'
import type { Finding, ObjectRef, Origin } from '#base/finding'
import { shellCommand } from '#base/shell-command'
import { escapeControlCharacters, joinWithLimit } from '#base/text'
import { type ParsedText, parseManifestText } from '#objects/manifests/parse-text'
import { basename, dirname, join, nativePathOf, resolve } from '#system/paths'
import { sourceFinding } from './findings'
import { maskRenderError } from './mask-render-error'
import { tryReadFile } from './optional-files'
import { digestFiles, digestOf, withRenderCache } from './render-cache'
import { renderTimeoutSeconds, runRenderTool, withScratchDirectory } from './run-render-tool'

export function isRenderRoot(file: string): boolean {
  return /^(?:kustomization\.ya?ml|Kustomization|Chart\.yaml)$/.test(basename(file))
}

/** Overlays are alternatives, and their patches are not objects, so they cannot be read together. */
export function rejectUnrenderedTemplates(name: string, files: readonly string[], nextStep: string): void {
  const roots = files.filter(isRenderRoot).map((file) => dirname(file))
  if (roots.length === 0) return
  throw new Failure(
    'input.not-objects',
    `${name} contains Kustomize or Helm directories (${joinWithLimit(roots, 5)}); ${nextStep}, or pipe kubectl kustomize DIR or helm template DIR to --from -`,
  )
}

export type HelmReleaseOptions = {
  readonly name: string
  readonly valueFiles: readonly string[]
  /** Inline Helm values in YAML, which override the values files. */
  readonly baseValues?: readonly string[]
  /** YAML or JSON. It overrides the files and `baseValues`. */
  readonly values: string
  readonly parameters: readonly { readonly name: string; readonly value: string; readonly isString: boolean }[]
  /** The APIs that the cluster serves, as `GROUP/VERSION` or `GROUP/VERSION/KIND`. */
  readonly apiVersions?: readonly string[]
  readonly kubeVersion?: string | undefined
}

/** `summary` is the cause in one line, for a list of units. */
export class RenderFailure extends Failure {
  readonly summary: string
  /** The object that a kustomization includes twice. */
  readonly duplicate: ObjectRef | undefined
  readonly kind: RenderFailureKind

  constructor(message: string, cause: unknown, facts: Pick<RenderFailure, 'summary' | 'duplicate' | 'kind'>) {
    super('input.unreadable', message, cause)
    this.summary = facts.summary
    this.duplicate = facts.duplicate
    this.kind = facts.kind
  }
}

/**
 * - `environment`: the tool did not finish, or it needs a plugin or another Kubernetes version.
 * - `values`: a template rejects the values with `required` or `fail`.
 * - `syntax`: a template cannot be parsed, whatever the values and dependencies.
 * - `files`: the tool rejects the files for another reason.
 */
type RenderFailureKind = 'environment' | 'values' | 'syntax' | 'files'

export class EmptyRenderFailure extends Failure {
  constructor(message: string) {
    super('input.not-objects', message)
  }
}

export type RenderCopy = {
  /** By relative path. */
  readonly files: ReadonlyMap<string, string | Buffer>
  /** The directory to render. */
  readonly directory: string
  /** Puts the original paths into a message of the tool. */
  readonly restoreNames: (text: string) => string
}

export type RenderOptions = {
  readonly namespace?: string | undefined
  readonly release?: HelmReleaseOptions | undefined
  /** What Kustomize gets in place of `root`. Without it, a kustomization is trusted, and can use any file or host. */
  readonly copy?: RenderCopy | undefined
  readonly parse?: typeof parseManifestText | undefined
  /** Every file and directory that Helm reads, apart from value files. If set, the output is cached. */
  readonly inputs?: readonly string[] | undefined
}

/** `root` is the path of the kustomization, of Chart.yaml or of a chart archive. */
export async function renderDirectory(root: string, options: RenderOptions = {}): Promise<ParsedText> {
  const { namespace = 'default', release: given, copy, inputs, parse = parseManifestText } = options
  const isArchive = root.endsWith('.tgz')
  const directory = isArchive ? root : dirname(root)
  const release =
    (given?.name ?? basename(resolve(directory)))
      .toLowerCase()
      .slice(0, 53)
      .match(/[a-z\d]+/g)
      ?.join('-') ?? 'release'
  const [tool, ...args]: readonly ['helm' | 'kubectl', ...string[]] =
    isArchive || basename(root) === 'Chart.yaml'
      ? ['helm', 'template', release, `--namespace=${namespace}`, '--skip-tests']
      : ['kubectl', 'kustomize']
  const command = [tool, ...args, shellCommand`${directory}`].join(' ')
  // An absolute path cannot be mistaken for a flag or a remote repository.
  const runHelm = (...flags: readonly string[]): Promise<string> =>
    runRenderTool({
      tool,
      args: [...args, resolve(directory), ...(given ? valueFlags(given) : []), ...flags],
      input: given?.values,
    })
  const render = (): Promise<string> => {
    if (copy !== undefined) return renderCopy(copy)
    if (tool === 'kubectl') return runRenderTool({ tool, args: [...args, resolve(directory)], isTrusted: true })
    return schemaFlags().then((flags) => runHelm(...flags))
  }
  const valueFiles = given?.valueFiles.map((file) => digestFiles(file, [file]))
  const digest = copy ? digestCopy(copy) : inputs && digestFiles(directory, inputs)
  const running =
    digest === undefined ? render() : withRenderCache(tool, digestOf(args, { ...given, valueFiles }, digest), render)
  const stdout = await running.catch((error: { readonly stderr?: string; readonly killed?: boolean }) => {
    const reason =
      error.killed === true
        ? `no result after ${renderTimeoutSeconds} s`
        : maskRenderError(error.stderr?.trim() || errorMessageOf(error))
    const message =
      errorCodeOf(error) === 'ENOENT'
        ? `${directory} must be rendered, but ${tool} is not on the PATH; run ${command} and pass its output to --from`
        : `${command} failed: ${escapeControlCharacters(reason.slice(-1000).replaceAll(/\s+/g, ' '))}`
    const summary =
      errorCodeOf(error) === 'ENOENT'
        ? `${tool} is not on the PATH; install it, or pass the output of ${command} to --from`
        : `${tool} failed: ${shorten(reason)}`
    const duplicate = tool === 'kubectl' ? parseDuplicate(reason) : undefined
    const kind = error.killed === true || !error.stderr ? 'environment' : parseFailureKind(reason)
    throw new RenderFailure(message, error, { summary, duplicate, kind })
  })
  const parsed = parse(stdout, `output of ${command}`)
  if (parsed.refusal?.reason === 'empty')
    throw new EmptyRenderFailure(`the output of ${command} cannot be used: ${parsed.refusal.message}`)
  if (parsed.refusal !== undefined)
    throw new Failure('input.not-objects', `the output of ${command} cannot be used: ${parsed.refusal.message}`)
  const note = sourceFinding('source.rendered', {
    message: `rendered with ${command}`,
    hint: 'for other options, render it yourself and pass - as the path',
  })
  const templateAt = tool === 'helm' ? findTemplates(stdout, directory) : undefined
  const originOf = (origin: Origin | undefined, kind?: string): Origin =>
    templateAt?.(origin?.line ?? 0, kind) ?? { file: root }
  return {
    ...parsed,
    value: parsed.value.map((object) => ({ ...object, origin: originOf(object.origin, object.kind) })),
    findings: [note, ...parsed.findings.map((one) => ({ ...one, origin: originOf(one.origin), ...hintFor(one) }))],
    gaps: (parsed.gaps ?? []).map((gap) => ({ ...gap, origin: originOf(gap.origin) })),
  }
}

const helpByPath = new Map<string | undefined, Promise<string>>()

/**
 * To validate values, Helm loads the schemas that a chart's schema refers to. Helm before 3.16 lacks the flag against that.
 * Its help decides, because a chart controls the text of an error.
 */
async function schemaFlags(): Promise<readonly string[]> {
  const flag = '--skip-schema-validation'
  const help =
    helpByPath.get(process.env.PATH) ?? runRenderTool({ tool: 'helm', args: ['template', '--help'] }).catch(() => flag)
  helpByPath.set(process.env.PATH, help)
  return (await help).includes(flag) ? [flag] : []
}

function renderCopy({ files, directory, restoreNames }: RenderCopy): Promise<string> {
  return withScratchDirectory(async (scratch) => {
    for (const parent of new Set([...files.keys()].map((name) => dirname(name)))) mkdirSync(join(scratch, parent))
    for (const [name, content] of files) writeFileSync(join(scratch, name), content)
    return runRenderTool({ tool: 'kubectl', args: ['kustomize', join(scratch, directory)] }).catch(
      (error: { stderr?: string }) => {
        const prefix = `${scratch}/`
        if (error.stderr)
          error.stderr = restoreNames(error.stderr.replaceAll(prefix, '').replaceAll(nativePathOf(prefix), ''))
        throw error
      },
    )
  })
}

function digestCopy({ files }: RenderCopy): string {
  const hash = createHash('sha256')
  for (const [name, content] of files) hash.update(`${name}\0${Buffer.byteLength(content)}\0`).update(content)
  return hash.digest('hex')
}

function parseFailureKind(stderr: string): RenderFailureKind {
  if (/external plugins disabled|unable to find plugin|--enable-helm|requires kubeVersion/.test(stderr))
    return 'environment'
  if (stderr.includes('parse error at (')) return 'syntax'
  // `required` and `fail` give the first message. A function that gets an unset value gives the others.
  return /execution error at \(|invalid value; expected|wrong type for value/.test(stderr) ? 'values' : 'files'
}

/** Kustomize 5 prints the identity of an object as `KIND.VERSION.GROUP/NAME.NAMESPACE`. */
function parseDuplicate(stderr: string): ObjectRef | undefined {
  const [, kind, name, namespace] =
    /already registered id: (\w+)\.[^/\s]+\/([\w.:-]+)\.(?:\[noNs\]|([\w-]+))/.exec(stderr) ?? []
  return kind === undefined || name === undefined ? undefined : { kind, name, ...(namespace && { namespace }) }
}

function hintFor({ code }: Finding): Pick<Finding, 'hint'> {
  return code === 'manifest.broken-document'
    ? { hint: 'correct the template or its values; quote a value that YAML misreads' }
    : {}
}

/**
 * Helm prints `# Source: CHART/PATH` before each document. Returns a function that maps a line of the output to its
 * template, unless the template is in an archive. The result has a line if the template defines the kind once.
 */
function findTemplates(output: string, directory: string): (line: number, kind?: string) => Origin | undefined {
  const sources = output.split('\n').flatMap((text, index) => {
    const path = /^# Source: [^/]+\/(.+)/.exec(text)?.[1]
    // A template can print such a comment too.
    return path === undefined || path.includes('..') ? [] : { line: index + 1, file: join(directory, path) }
  })
  return (line, kind) => {
    const file = sources.findLast((one) => one.line <= line)?.file
    const text = file === undefined ? undefined : tryReadFile(file)
    if (file === undefined || text === undefined) return undefined
    const [first, ...others] = text
      .split('\n')
      .flatMap((one, index) => (one.trimEnd() === `kind: ${kind}` ? index + 1 : []))
    return first === undefined || others.length > 0 ? { file } : { file, line: first }
  }
}

function valueFlags({ valueFiles, parameters, apiVersions = [], kubeVersion }: HelmReleaseOptions): readonly string[] {
  return [
    ...apiVersions.map((version) => `--api-versions=${version}`),
    ...(kubeVersion === undefined ? [] : [`--kube-version=${kubeVersion}`]),
    ...valueFiles.map((file) => `--values=${resolve(file)}`),
    '--values=-',
    ...parameters.map(({ name, value, isString }) => {
      const escaped = value.startsWith('{') ? value : value.replaceAll(/(?<!\\),/g, '\\,')
      return `--set${isString ? '-string' : ''}=${name}=${escaped}`
    }),
  ]
}

/** Both tools print warnings first, and wrap the cause in context, so the end is the useful part. */
function shorten(stderr: string): string {
  const [, dependencies] = /missing in charts\/ directory: (.*)/.exec(stderr) ?? []
  if (dependencies !== undefined)
    return escapeControlCharacters(`run helm dependency build to download ${dependencies}`)
  if (stderr.includes('must specify --enable-helm')) return 'helmCharts needs --enable-helm, which downloads charts'
  const text = stderr
    .replace(/^[\s\S]*?(?:^Error: |"command failed" err=)/m, '')
    .replace(/Use --debug flag.*/, '')
    // Kustomize quotes the error again for each level of bases.
    .replaceAll(/\\+"/g, '"')
    .replaceAll(/\s+/g, ' ')
    .replaceAll(/^["< ]+|["> \\]+$/g, '')
  // Helm names a value file first. Its directory is a temporary one, whose length depends on the system.
  const [, file, cause = text] = /^failed to parse .*?[\\/]([^\\/]+\.yaml): (.*)/.exec(text) ?? []
  const end = cause.length > 160 ? `...${cause.slice(-160).replace(/^\S* /, ' ')}` : cause
  return escapeControlCharacters(file === undefined ? end : `failed to parse ${file}: ${end}`)
}
