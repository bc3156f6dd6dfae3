import { render } from "preact";
import "./styles/base.css";
import "./styles/shell.css";
import "./styles/parts.css";
import { App } from "./app";
import { applyTheme } from "./ui/theme";
import { resume } from "./views/people/saved";

applyTheme();
resume();
const root = document.getElementById("app")!;
root.replaceChildren();
render(<App />, root);
