/** Runs one scenario inside new namespaces. Arguments: its name, and the folder for logs. */
import { prepareNamespaces } from '../namespaces.ts';
import { Installation } from './installation.ts';
import { scenarios } from './scenarios.ts';

const [name = '', logFolder = ''] = process.argv.slice(2);
prepareNamespaces();
await scenarios[name]!(new Installation(logFolder));
process.exit(0);
