//! The same for test runners: JUnit XML, one test case for each promise. A
//! promise that was never checked was not tested: it is skipped.

use std::io;

use meridian_judge::guarantees;
use quick_xml::Writer;
use quick_xml::events::attributes::Attribute;
use quick_xml::events::{BytesDecl, BytesText, Event};
use quick_xml::name::QName;

use crate::gaps::Gaps;
use crate::run::{Case, PromiseStatus, Run, seconds};

/// A failed case lists no more causes than this.
const CAUSES_MAX: usize = 20;

/// A run as JUnit XML.
pub fn junit(run: &Run<'_>) -> String {
    document(|xml| write(run, xml))
}

fn document(write: impl FnOnce(&mut Writer<&mut Vec<u8>>) -> io::Result<()>) -> String {
    let mut bytes = Vec::new();
    let mut xml = Writer::new_with_indent(&mut bytes, b' ', 2);
    let declaration = Event::Decl(BytesDecl::new("1.0", Some("UTF-8"), None));
    let written = xml.write_event(declaration).and_then(|()| write(&mut xml));
    written.expect("writing to memory does not fail");
    bytes.push(b'\n');
    String::from_utf8(bytes).expect("XML made of strings is a string")
}

/// quick-xml's own escaping lets characters through that XML forbids.
fn attribute(name: &'static str, value: &str) -> Attribute<'static> {
    Attribute {
        key: QName(name),
        value: meridian_escape::xml_attribute(value).into(),
    }
}

fn content(text: &str) -> BytesText<'static> {
    BytesText::from_escaped(meridian_escape::xml(text))
}

fn write(run: &Run<'_>, xml: &mut Writer<&mut Vec<u8>>) -> io::Result<()> {
    let promises = run.promises();
    let count = |wanted: PromiseStatus| {
        let found = promises.iter().filter(|(.., outcome)| *outcome == wanted);
        found.count()
    };
    let untested = run.gaps.len() + run.warnings.len();
    let cases = run.cases.len() + untested;
    let skipped = count(PromiseStatus::NeverChecked) + untested;
    let failed = run.failures().count();
    let suite = xml
        .create_element("testsuite")
        .with_attribute(attribute("name", &format!("meridian {}", run.name)))
        .with_attribute(attribute(
            "tests",
            (cases + promises.len()).to_string().as_str(),
        ))
        .with_attribute(attribute(
            "failures",
            (failed + count(PromiseStatus::Broken)).to_string().as_str(),
        ))
        .with_attribute(attribute("errors", "0"))
        .with_attribute(attribute("skipped", &skipped.to_string()))
        .with_attribute(attribute(
            "time",
            &(run.end_ms() as f64 / 1000.0).to_string(),
        ));
    suite.write_inner_content(|xml| {
        let causes = causes(run);
        for case in run.cases {
            write_case(case, &causes, xml)?;
        }
        write_gaps(run.gaps, xml)?;
        for warning in run.warnings {
            write_skipped(warning, "nothing was tested", xml)?;
        }
        for (name, times, outcome) in &promises {
            let case = xml
                .create_element("testcase")
                .with_attribute(attribute("classname", "meridian"))
                .with_attribute(attribute("name", name))
                .with_attribute(attribute("assertions", &times.to_string()));
            match outcome {
                PromiseStatus::Kept => case.write_empty()?,
                PromiseStatus::NeverChecked => {
                    let title = guarantees::find(name).map_or(*name, |it| it.title);
                    let why = format!("This run did not exercise the guarantee: {title}");
                    case.write_inner_content(|xml| remark("skipped", &why, xml))?
                }
                PromiseStatus::Broken => case.write_inner_content(|xml| failure(run, xml))?,
            };
        }
        if let Some(output) = run.failure_output() {
            xml.create_element("system-out")
                .write_text_content(content(output))?;
        }
        Ok(())
    })?;
    Ok(())
}

/// The unresolved waits, and the requests that failed or returned old data, with their causes.
fn causes(run: &Run<'_>) -> String {
    let all = run.application.iter().flat_map(|it| &it.causes);
    let lines = all.take(CAUSES_MAX).flat_map(|it| {
        std::iter::once(it.title()).chain(it.lines().map(|line| format!("    {line}")))
    });
    let waits = run
        .application
        .iter()
        .flat_map(|it| it.unresolved_wait_lines());
    waits.chain(lines).collect::<Vec<_>>().join("\n")
}

fn write_case(case: &Case, causes: &str, xml: &mut Writer<&mut Vec<u8>>) -> io::Result<()> {
    let element = xml
        .create_element("testcase")
        .with_attribute(attribute("classname", "application"))
        .with_attribute(attribute("name", &case.name));
    match &case.failure {
        None => element.write_empty()?,
        Some(why) if !causes.is_empty() => element.write_inner_content(|xml| {
            let failure = xml
                .create_element("failure")
                .with_attribute(attribute("message", why));
            failure.write_text_content(content(causes)).map(drop)
        })?,
        Some(why) => element.write_inner_content(|xml| remark("failure", why, xml))?,
    };
    Ok(())
}

fn write_gaps(gaps: &Gaps, xml: &mut Writer<&mut Vec<u8>>) -> io::Result<()> {
    gaps.iter().try_for_each(|it| {
        write_skipped(
            &it.warning,
            &format!("nothing was tested; fix: {}", it.remedy),
            xml,
        )
    })
}

fn write_skipped(name: &str, why: &str, xml: &mut Writer<&mut Vec<u8>>) -> io::Result<()> {
    xml.create_element("testcase")
        .with_attribute(attribute("classname", "application"))
        .with_attribute(attribute("name", name))
        .write_inner_content(|xml| remark("skipped", why, xml))?;
    Ok(())
}

fn remark(kind: &str, text: &str, xml: &mut Writer<&mut Vec<u8>>) -> io::Result<()> {
    let element = xml.create_element(kind);
    element
        .with_attribute(attribute("message", text))
        .write_empty()?;
    Ok(())
}

/// Cases alone as JUnit XML, with the names of those that were not tried.
pub fn junit_cases(name: &str, cases: &[Case], not_tried: &[String], gaps: &Gaps) -> String {
    let skipped = not_tried.len() + gaps.len();
    let failed = cases.iter().filter(|it| it.failure.is_some()).count();
    document(|xml| {
        let suite = xml
            .create_element("testsuite")
            .with_attribute(attribute("name", name))
            .with_attribute(attribute(
                "tests",
                (cases.len() + skipped).to_string().as_str(),
            ))
            .with_attribute(attribute("failures", &failed.to_string()))
            .with_attribute(attribute("errors", "0"))
            .with_attribute(attribute("skipped", &skipped.to_string()));
        suite.write_inner_content(|xml| {
            for case in cases {
                write_case(case, "", xml)?;
            }
            for name in not_tried {
                write_skipped(name, "not tried", xml)?;
            }
            write_gaps(gaps, xml)
        })?;
        Ok(())
    })
}

fn failure(run: &Run<'_>, xml: &mut Writer<&mut Vec<u8>>) -> io::Result<()> {
    let Some(violation) = &run.verdict.violation else {
        return Ok(());
    };
    let guarantee = guarantees::find(violation.promise);
    let meaning = guarantee.map(|it| format!("{}: {}\n", it.title, it.description));
    let mut text = meaning.unwrap_or_default();
    for cause in &violation.causes {
        let at = cause.at_ms.map(seconds).unwrap_or_default();
        text += &format!("{at}  {}\n", cause.what);
    }
    if let Some(replay) = run.replay {
        text += &format!("replay: {replay}\n");
    }
    xml.create_element("failure")
        .with_attribute(attribute("type", violation.promise))
        .with_attribute(attribute("message", &violation.what))
        .write_text_content(content(&text))?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cases_alone_say_what_was_not_tried() {
        let cases = [Case {
            name: "a <cut>".into(),
            failure: Some("it \"fails\"".into()),
        }];
        let xml = junit_cases("pytest", &cases, &["a crash".into()], &Gaps::default());
        assert!(
            xml.contains(r#"tests="2" failures="1" errors="0" skipped="1""#),
            "{xml}"
        );
        assert!(xml.contains(r#"name="a &lt;cut&gt;">"#), "{xml}");
        assert!(xml.contains(r#"<skipped message="not tried"/>"#), "{xml}");
    }

    #[test]
    fn colours_and_line_breaks_leave_the_file_readable() {
        let cases = [Case {
            name: "\x1b[31mred".into(),
            failure: Some("one\ntwo\0".into()),
        }];
        let xml = junit_cases("\u{ffff}", &cases, &["\x07".into()], &Gaps::default());
        let document = roxmltree::Document::parse(&xml).unwrap();
        let values = |name| {
            document
                .descendants()
                .filter_map(move |it| it.attribute(name))
        };
        assert!(values("name").eq(["\u{fffd}", "\u{fffd}[31mred", "\u{fffd}"]));
        assert!(values("message").eq(["one\ntwo\u{fffd}", "not tried"]));
    }
}
