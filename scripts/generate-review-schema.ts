/** Derives the JSON Schema of `policy review -o json` from its types. It writes to the given file, or else prints it. */
import { writeFileSync } from 'node:fs'
import ts from 'typescript'
import { describeTypes } from './schema/describe-types'

const entry = 'src/query/review/printed-result.ts'

const { config } = ts.readConfigFile('tsconfig.json', ts.sys.readFile)
const { options } = ts.convertCompilerOptionsFromJson(config.compilerOptions, '.')
const program = ts.createProgram([ts.sys.resolvePath(entry)], { ...options, types: [] })
const checker = program.getTypeChecker()
const source = program.getSourceFile(entry)
const entryModule = source && checker.getSymbolAtLocation(source)
if (entryModule === undefined) throw new Error(`${entry} cannot be read; run this in the root of the repository`)

const outputs = checker.getExportsOfModule(entryModule).map((symbol) => checker.getDeclaredTypeOfSymbol(symbol))
const text = JSON.stringify({
  $schema: 'https://json-schema.org/draft/2020-12/schema',
  title: 'The output of portolan policy review -o json',
  description:
    'NamespaceOutput is the output of -n, ClusterOutput of -A, and ChangeOutput of --base. ' +
    'A later release can add fields, values and kinds, and can rename the other definitions.',
  ...describeTypes(checker, outputs),
})
const [path] = process.argv.slice(2)
if (path === undefined) console.log(text)
else writeFileSync(path, text)
