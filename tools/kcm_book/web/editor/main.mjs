// The part of the editor and the file view that loads with the page.
import { watchFinishedFiles } from "../files/finished.mjs";
import { Editor } from "./editor.mjs";

Object.assign(window, { KcmEditor: Editor }); // for kcm_cells.js
watchFinishedFiles();
