/** A step of the build: writes the OpenAPI document to the files that `routes.ts` serves. */
import { writeFile } from 'node:fs/promises';
import { jsonText } from '../json/encode-json.ts';
import { openApiDocument } from './document.ts';

const document = await openApiDocument();
await writeFile('dist/agent/openapi.json', jsonText(document, false));
await writeFile('dist/agent/openapi.pretty.json', jsonText(document, true));
