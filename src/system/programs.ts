/**
 * Finds and starts programs as kubectl does, after Go's os/exec. On Windows, Node would find only .exe and .com files, and
 * would first look in the current directory, which can be a stranger's repository.
 */
import { type ChildProcess, type ExecFileOptions, execFile, type SpawnOptions, spawn } from 'node:child_process'
import { statSync } from 'node:fs'
import { promisify } from 'node:util'
import { undefinedOnError } from '#base/failure'
import { delimiter, extname, isAbsolute, join, nativePathOf, resolve, withSlashes } from './paths'

const isWindows = process.platform === 'win32'

/** Like `spawn`. On Windows, it throws ENOENT instead of emitting it. */
export function spawnProgram(command: string, args: readonly string[], options: SpawnOptions): ChildProcess {
  const { file, words, windowsVerbatimArguments } = invocationOf(command, args)
  return spawn(file, words, { ...options, windowsVerbatimArguments })
}

/** Returns the standard output. It rejects with the error of `execFile`. */
export async function readProgramOutput(
  command: string,
  args: readonly string[],
  { input, ...options }: ExecFileOptions & { readonly input?: string | undefined },
): Promise<string> {
  const { file, words, windowsVerbatimArguments } = invocationOf(command, args)
  // Helm catches SIGTERM and goes on rendering, so that signal would not enforce a limit.
  const fixed = { encoding: 'utf8', killSignal: 'SIGKILL', windowsVerbatimArguments } as const
  const running = promisify(execFile)(file, words, { ...options, ...fixed })
  // The program can exit before it reads its input. Its exit status reports the cause.
  running.child.stdin?.on('error', () => undefined).end(input)
  return (await running).stdout
}

/** Returns the file of a command, which is a path or a name in one of the absolute directories of PATH. */
export function findProgram(command: string): string | undefined {
  const directories = (process.env.PATH ?? '').split(delimiter).map((entry) => entry.replace(/^"(.*)"$/, '$1'))
  const paths = withSlashes(command).includes('/')
    ? [resolve(command)]
    : directories.filter(isAbsolute).map((directory) => join(directory, command))
  return paths.flatMap(withExtensions).find((path) => undefinedOnError(() => statSync(path).isFile()))
}

function withExtensions(path: string): readonly string[] {
  if (!isWindows) return [path]
  const extensions = (process.env.PATHEXT || '.com;.exe;.bat;.cmd').toLowerCase().split(';').filter(Boolean)
  return [...(extname(path) === '' ? [] : [path]), ...extensions.map((extension) => path + extension)]
}

type Invocation = {
  readonly file: string
  readonly words: readonly string[]
  readonly windowsVerbatimArguments: boolean
}

function invocationOf(command: string, args: readonly string[]): Invocation {
  if (!isWindows) return { file: command, words: args, windowsVerbatimArguments: false }
  const found = findProgram(command)
  if (found === undefined) throw systemError('ENOENT', `${command} was not found`)
  const file = nativePathOf(found)
  if (!/\.(?:bat|cmd)$/i.test(file)) return { file, words: args, windowsVerbatimArguments: false }
  // cmd.exe interprets these characters even between quotes.
  if ([file, ...args].some((word) => /["%\r\n]/.test(word)))
    throw systemError('EINVAL', `${file} is a batch file, so its arguments cannot have ", % or a line break`)
  return {
    file: process.env.ComSpec ?? 'C:\\Windows\\System32\\cmd.exe',
    words: ['/d', '/v:off', '/s', '/c', `""${file}" ${args.map(quoteForBatchFile).join(' ')}"`],
    windowsVerbatimArguments: true,
  }
}

/** Quotes a word only if needed, because a batch file sees the quotes. A final backslash would escape the closing quote. */
function quoteForBatchFile(word: string): string {
  return /^[\w./:=@+-]+$/.test(word) ? word : `"${word.replace(/\\+$/, '$&$&')}"`
}

function systemError(code: 'ENOENT' | 'EINVAL', message: string): Error {
  return Object.assign(new Error(message), { code })
}
