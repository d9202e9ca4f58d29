// The package is CommonJS, which jest loads without configuration. `import` gets the same classes.

export { Cluster, MeridianError } from './index.cjs'
