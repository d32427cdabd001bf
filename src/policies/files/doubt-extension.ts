/** Finds the policy files that the deployer of a directory skips because of their extension. */

/**
 * Returns a doubt about a file that no kustomization lists, unless its deployer reads it.
 * This mirrors `kubectl apply -f` 1.32, `findManifests` of Argo CD, and kustomize/kustomize_generator.go of Flux.
 */
export function doubtExtension(file: string, isFlux = false): string | undefined {
  if ((isFlux ? /\.ya?ml$/ : /\.(?:ya?ml|json)$/).test(file)) return undefined
  const fact = isFlux ? 'Flux skips' : 'in a directory, kubectl and Argo CD skip'
  return `${fact} ${file} because of its extension; save it with the extension .yaml, in lowercase`
}
