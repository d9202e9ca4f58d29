//! Generates the tables of a reference page from a JSON schema.
//!
//! Everything from a line `<!-- generated: TYPE FIELD... -->` to the next `<!-- end -->` is
//! replaced by the description and the table of that type. The listed fields come first, in that
//! order. `document` is the type of the whole file. Other tables link to the heading above it.

use std::collections::BTreeMap;

use serde_json::Value;

const START: &str = "<!-- generated: ";
const END: &str = "<!-- end -->";

/// The page with current tables. Panics if a type with fields has no section.
pub fn update(page: &str, schema: &Value) -> String {
    let mut headings = BTreeMap::new();
    let mut heading = "";
    for line in page.lines() {
        if line.starts_with("## ") || line.starts_with("### ") {
            heading = line.trim_start_matches(['#', ' ']);
        } else if let Some(words) = marker(line) {
            headings.insert(words[0], heading);
        }
    }
    let reference = Reference { schema, headings };
    let (mut text, mut lines) = (String::new(), page.lines());
    while let Some(line) = lines.next() {
        text += &format!("{line}\n");
        if let Some(words) = marker(line) {
            lines.find(|it| *it == END).expect("each marker has an end");
            text += &format!("\n{}{END}\n", reference.section(words[0], &words[1..]));
        }
    }
    text
}

fn marker(line: &str) -> Option<Vec<&str>> {
    let words = line.strip_prefix(START)?.strip_suffix(" -->")?;
    Some(words.split(' ').collect())
}

struct Reference<'a> {
    schema: &'a Value,
    /// The heading of each type's section.
    headings: BTreeMap<&'a str, &'a str>,
}

impl Reference<'_> {
    fn section(&self, name: &str, order: &[&str]) -> String {
        let definition = match name {
            "document" => self.schema,
            _ => &self.schema["$defs"][name],
        };
        assert!(definition.is_object(), "the schema has no type {name}");
        let table = match definition["oneOf"].as_array() {
            Some(variants) => self.variants(variants),
            // Faults have a page of their own.
            None if definition["properties"].is_object() && name != "ClusterFault" => {
                self.fields(definition, order)
            }
            None => String::new(),
        };
        format!("{}\n\n{table}", description(definition))
    }

    /// An overview, and a table for each variant that has several fields.
    fn variants(&self, variants: &[Value]) -> String {
        let mut overview = "| Form | Value | Description |\n|---|---|---|\n".to_owned();
        let mut details = String::new();
        for variant in variants {
            let about = cell(&description(variant));
            let Some((name, value)) = properties(variant).next() else {
                overview += &format!("| {} | | {about} |\n", code(&variant["const"]));
                continue;
            };
            let fields: Vec<_> = properties(value).collect();
            let (form, value) = match fields.as_slice() {
                [] => (format!("`{{{name}: …}}`"), self.type_of(value)),
                [(field, it)] => (format!("`{{{name}: {{{field}: …}}}}`"), self.type_of(it)),
                _ => {
                    let table = self.fields(value, &["key"]);
                    details += &format!("#### `{name}`\n\n{about}\n\n{table}");
                    (format!("`{{{name}: {{…}}}}`"), format!("[fields](#{name})"))
                }
            };
            overview += &format!("| {form} | {value} | {about} |\n");
        }
        format!("{overview}\n{details}")
    }

    fn fields(&self, object: &Value, order: &[&str]) -> String {
        let required = object["required"].as_array().cloned().unwrap_or_default();
        let is_required = |name: &str| required.iter().any(|it| it == name);
        let mut fields: Vec<_> = properties(object).collect();
        fields.sort_by_key(|(name, _)| {
            let position = order.iter().position(|it| it == name);
            (position.unwrap_or(order.len()), !is_required(name))
        });
        let mut table = "| Field | Type | Default | Description |\n|---|---|---|---|\n".to_owned();
        for (name, field) in fields {
            let text = description(field);
            let (about, default) = match text.split_once(" Default: ") {
                Some((about, default)) => (about, default.trim_end_matches('.').to_owned()),
                None if is_required(name) => (text.as_str(), "required".to_owned()),
                None => (text.as_str(), default_of(field)),
            };
            let (kind, about, values) = (self.type_of(field), cell(about), self.values(field));
            table += &format!("| `{name}` | {kind} | {default} | {about}{values} |\n");
        }
        table + "\n"
    }

    fn type_of(&self, field: &Value) -> String {
        let field = without_null(field);
        if let Some(name) = type_name(field) {
            if let Some(link) = self.link(name) {
                return link;
            }
            let definition = &self.schema["$defs"][name];
            let is_text = definition["type"] == "string" || !constants(definition).is_empty();
            assert!(is_text, "the page needs a section for {name}");
            return "string".to_owned();
        }
        let kind = field["type"].as_str().or(field["type"][0].as_str());
        match kind {
            Some("array") if field["items"] == true => "list".to_owned(),
            Some("array") => format!("list of {}", self.type_of(&field["items"])),
            Some("object")
                if properties(field).next().is_some()
                    && properties(field).all(|it| it.1["type"] == "integer") =>
            {
                let names: Vec<_> = properties(field).map(|it| format!("`{}`", it.0)).collect();
                format!("an integer for any of {}", names.join(", "))
            }
            // Otherwise only the fault of a step is an object without a name.
            Some("object") if field["properties"].is_object() => {
                self.link("ClusterFault").expect("faults have a section")
            }
            Some("object") if field["additionalProperties"].is_object() => {
                format!("map of {}", self.type_of(&field["additionalProperties"]))
            }
            Some(kind) => kind.to_owned(),
            None => "object or string".to_owned(),
        }
    }

    fn link(&self, name: &str) -> Option<String> {
        let heading = self.headings.get(name)?.to_lowercase();
        Some(format!("[{heading}](#{})", heading.replace(' ', "-")))
    }

    /// What a field can be, if its type has no section.
    fn values(&self, field: &Value) -> String {
        let name = type_name(without_null(field));
        let Some(name) = name.filter(|it| !self.headings.contains_key(it)) else {
            return String::new();
        };
        let definition = &self.schema["$defs"][name];
        let value = |it: &&Value| format!("<br>{}: {}", code(&it["const"]), description(it));
        match constants(definition).as_slice() {
            [] => format!(" {}", cell(&description(definition))),
            values => cell(&values.iter().map(value).collect::<String>()),
        }
    }
}

fn properties(object: &Value) -> impl Iterator<Item = (&String, &Value)> {
    object["properties"].as_object().into_iter().flatten()
}

/// The variants of a type that is only a choice of words; otherwise none.
fn constants(definition: &Value) -> Vec<&Value> {
    let variants = definition["oneOf"].as_array().into_iter().flatten();
    let constants = variants.map(|it| it.get("const").and(Some(it)));
    constants.collect::<Option<_>>().unwrap_or_default()
}

fn without_null(field: &Value) -> &Value {
    field["anyOf"].get(0).unwrap_or(field)
}

fn type_name(field: &Value) -> Option<&str> {
    field["$ref"].as_str()?.strip_prefix("#/$defs/")
}

fn description(value: &Value) -> String {
    let text = value["description"].as_str();
    let text = text.unwrap_or_else(|| panic!("a doc comment is missing for {value}"));
    text.replace('\n', " ")
}

fn default_of(field: &Value) -> String {
    match &field["default"] {
        Value::Null if field["type"] == "array" => "`[]`".to_owned(),
        Value::Null => "none".to_owned(),
        value => code(value),
    }
}

fn code(value: &Value) -> String {
    match value {
        Value::String(text) if !text.is_empty() => format!("`{text}`"),
        Value::Array(_) => {
            let list = value.to_string().replace('"', "");
            format!("`{}`", list.replace(',', ", "))
        }
        other => format!("`{other}`"),
    }
}

fn cell(text: &str) -> String {
    text.replace('|', "\\|")
}
